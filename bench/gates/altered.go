package gates

import (
	"bytes"
	"context"
	_ "embed" // neighbours.py
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"image/png"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"hone/coordinator/gate"
	"hone/loop"
)

//go:embed neighbours.py
var neighboursScript string

// imageSource yields the images of a labelled set in random order, without replacement, and alters them.
type imageSource struct {
	realSet
	// divisor shrinks the benchmark; it is 1 without `bench --quick`.
	divisor int
	random  *rand.Rand
	order   []int // the indices of the images that take has not returned yet
	encoder png.Encoder
	err     error // the errors of samples so far, which the caller checks after each step
}

// imageSources returns the labelled sets whose files are given.
func imageSources(o *options) (all []*imageSource, err error) {
	for _, name := range []string{"mnist", "fashion"} {
		file := o.flags.String(name + "-images")
		if file == "" {
			fmt.Fprintf(o.log, "skipping %s: --%s-images is not given\n", name, name)
			continue
		}

		source := &imageSource{
			divisor: o.orQuick(1, 10),
			random:  rand.New(rand.NewPCG(o.seed, 31)),
			encoder: png.Encoder{CompressionLevel: png.NoCompression, BufferPool: new(oneBuffer)},
		}
		source.realSet, err = idxSet(file)
		if err != nil {
			return nil, fmt.Errorf("--%s-images: %w", name, err)
		}

		source.name = name
		if source.count < source.scaled(60_000) {
			return nil, fmt.Errorf("--%s-images has %d images: give the training set", name, source.count)
		}
		all = append(all, source)
	}

	return all, nil
}

// labelledImage is an image with the levels of the factors class and slice.
type labelledImage struct {
	*image.Gray
	class, slice loop.Code
}

// scaled returns a number of images or trials at the size of this run.
func (s *imageSource) scaled(n int) int { return n / s.divisor }

func (s *imageSource) shuffle() { s.order = s.random.Perm(s.count) }

// take returns n images that were not taken since the last shuffle.
func (s *imageSource) take(n int) []labelledImage {
	images := make([]labelledImage, n)
	for i, at := range s.order[:n] {
		images[i] = labelledImage{Gray: s.images[at].(*image.Gray), class: loop.Code(s.classes[at])}
	}
	s.order = s.order[n:]
	return images
}

// alteration returns the grey level of a pixel of an altered image. at interpolates the original, which is black
// outside its bounds.
type alteration func(at func(x, y float64) float64, x, y float64) float64

// altered returns a copy of the image, each pixel of which alter computes. The interpolation is bilinear.
func (img labelledImage) altered(alter alteration) labelledImage {
	original := img.Gray
	at := func(x, y float64) float64 {
		left := math.Floor(x)
		top := math.Floor(y)
		level := func(dx, dy int) float64 { return float64(original.GrayAt(int(left)+dx, int(top)+dy).Y) }
		u := x - left
		v := y - top
		return (1-v)*((1-u)*level(0, 0)+u*level(1, 0)) + v*((1-u)*level(0, 1)+u*level(1, 1))
	}

	img.Gray = image.NewGray(original.Rect)
	for i := range img.Pix {
		level := alter(at, float64(i%img.Stride), float64(i/img.Stride))
		img.Pix[i] = uint8(min(255, max(0, math.Round(level))))
	}
	return img
}

func mapImages(images []labelledImage, change func(labelledImage) labelledImage) []labelledImage {
	out := make([]labelledImage, len(images))
	for i, img := range images {
		out[i] = change(img)
	}
	return out
}

// noisy returns a change that multiplies grey levels by gain, and adds Gaussian noise.
func (s *imageSource) noisy(gain, sigma float64) func(labelledImage) labelledImage {
	return func(img labelledImage) labelledImage {
		return img.altered(func(at func(x, y float64) float64, x, y float64) float64 {
			return gain*at(x, y) + sigma*s.random.NormFloat64()
		})
	}
}

// rotated returns a change that rotates an image about its centre, by a random angle in the range.
func (s *imageSource) rotated(minDegrees, maxDegrees float64) func(labelledImage) labelledImage {
	return func(img labelledImage) labelledImage {
		sin, cos := math.Sincos((minDegrees + (maxDegrees-minDegrees)*s.random.Float64()) * math.Pi / 180)
		mid := float64(img.Stride-1) / 2
		return img.altered(func(at func(x, y float64) float64, x, y float64) float64 {
			return at(mid+(x-mid)*cos-(y-mid)*sin, mid+(x-mid)*sin+(y-mid)*cos)
		})
	}
}

// sliceNames are the levels of the factor slice. The images of all three are valid: a gate should pass them.
var sliceNames = []string{"plain", "dark", "tilted"}

// takeSlice takes n images and alters them to belong to a slice.
func (s *imageSource) takeSlice(n, slice int) []labelledImage {
	change := []func(labelledImage) labelledImage{
		func(img labelledImage) labelledImage { return img },
		s.noisy(0.15, 2),
		s.rotated(20, 40),
	}[slice]
	return mapImages(s.take(n), func(img labelledImage) labelledImage {
		img.slice = loop.Code(slice)
		return change(img)
	})
}

// imageSpace has the factors class and slice.
var imageSpace = func() *loop.Space {
	space := &loop.Space{Name: "deck", Factors: []loop.Factor{{Name: "class"}, {Name: "slice"}}}
	for f, names := range [][]string{{"0", "1", "2", "3", "4", "5", "6", "7", "8", "9"}, sliceNames} {
		for _, name := range names {
			space.Factors[f].Levels = append(space.Factors[f].Levels, loop.Level{Name: name})
		}
	}
	return space
}()

// samples encodes images. A failure is kept in s.err.
func (s *imageSource) samples(images []labelledImage) []*gate.Sample {
	samples := make([]*gate.Sample, len(images))
	for i, img := range images {
		var b bytes.Buffer
		s.err = errors.Join(s.err, s.encoder.Encode(&b, img.Gray))
		samples[i] = &gate.Sample{
			Space:    imageSpace,
			Members:  []loop.Member{{Ext: "image.png", Bytes: b.Bytes()}},
			Scenario: loop.Scenario{Codes: []loop.Code{img.class, img.slice}, Fractions: []uint32{0, 0}},
		}
	}
	return samples
}

// calibratedGate is a built-in gate at 1 % false rejections, loaded by the server's code.
type calibratedGate struct {
	gate.Gate
	stage  *gate.Stage
	gating *loop.Gating
}

// loadGate loads a gate whose dataset parameters are the keys of datasets.
func loadGate(
	ctx context.Context, name string, datasets gate.MemoryReferences, parameters map[string]any,
) (*calibratedGate, error) {
	setup := loop.GateSetup{References: map[string]loop.Reference{}}
	// Each dataset has the name of the parameter that refers to it.
	for parameter, samples := range datasets {
		parameters[parameter] = parameter
		setup.References[parameter] = loop.Reference{Dataset: parameter, Version: 1, Samples: uint64(len(samples))}
	}

	var err error
	setup.Parameters, err = json.Marshal(parameters)
	if err != nil {
		return nil, err
	}

	g := &calibratedGate{
		stage:  gate.New(gate.Options{References: datasets}),
		gating: &loop.Gating{Setups: loop.GateSetups{name: setup}, FalseRejections: 0.01},
	}
	loaded, err := g.stage.Load(ctx, imageSpace, []string{name}, g.gating)
	if err != nil {
		g.stage.Close()
		return nil, err
	}

	g.Gate = loaded.Gates[0]
	return g, nil
}

// judge returns the samples that pass, and the percentages that are rejected, and rejected or marked as suspect.
func (g *calibratedGate) judge(
	ctx context.Context, samples []*gate.Sample,
) (passed []*gate.Sample, rejected, flagged float64, err error) {
	for _, s := range samples {
		ok, _, scores, err := g.Judge(ctx, s)
		if err != nil {
			return nil, 0, 0, err
		}

		if !ok {
			rejected++
		} else {
			passed = append(passed, s)
		}
		if !ok || slices.Contains(scores, loop.Score{Name: gate.ScoreSuspectedLabel, Value: 1}) {
			flagged++
		}
	}

	return passed, 100 * rejected / float64(len(samples)), 100 * flagged / float64(len(samples)), nil
}

// group is a named list of samples.
type group struct {
	name    string
	samples []*gate.Sample
}

// baselines writes groups of samples as files, and returns, by method and group, the percentage that other tools
// reject. neighbours.py runs those tools; part selects the ones for a part of the benchmark.
func (o *options) baselines(
	ctx context.Context, part, set string, groups []group,
) (rejected map[string]map[string]float64, err error) {
	dir := filepath.Join(o.dir, set)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}

	for _, g := range groups {
		for i, s := range g.samples {
			file := filepath.Join(dir, fmt.Sprintf("%s-%d.png", g.name, i))
			if err := os.WriteFile(file, s.Members[0].Bytes, 0o600); err != nil {
				return nil, err
			}
		}
	}

	err = o.python(ctx, neighboursScript, &rejected, part, dir)
	return rejected, err
}
