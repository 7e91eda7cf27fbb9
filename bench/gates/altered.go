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

	"hone/gate"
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
	order   []int
	encoder png.Encoder
	err     error
}

// imageSources returns the labelled sets whose files are given.
func imageSources(o *options) (all []*imageSource, err error) {
	for _, name := range []string{"mnist", "fashion"} {
		file := o.flags.String(name + "-images")
		if file == "" {
			fmt.Fprintf(o.log, "skipping %s: --%s-images is not given\n", name, name)
			continue
		}

		d := &imageSource{
			divisor: o.orQuick(1, 10),
			random:  rand.New(rand.NewPCG(o.seed, 31)),
			encoder: png.Encoder{CompressionLevel: png.NoCompression, BufferPool: new(oneBuffer)},
		}
		d.realSet, err = idxSet(file)
		if err != nil {
			return nil, fmt.Errorf("--%s-images: %w", name, err)
		}

		d.name = name
		if d.count < d.scaled(60_000) {
			return nil, fmt.Errorf("--%s-images has %d images: give the training set", name, d.count)
		}
		all = append(all, d)
	}

	return all, nil
}

// labelledImage is an image with the levels of the factors class and slice.
type labelledImage struct {
	*image.Gray
	class, slice loop.Code
}

// scaled returns a number of images or trials at the size of this run.
func (d *imageSource) scaled(n int) int { return n / d.divisor }

func (d *imageSource) shuffle() { d.order = d.random.Perm(d.count) }

// take returns n images that were not taken since the last shuffle.
func (d *imageSource) take(n int) []labelledImage {
	images := make([]labelledImage, n)
	for i, at := range d.order[:n] {
		images[i] = labelledImage{Gray: d.images[at].(*image.Gray), class: loop.Code(d.classes[at])}
	}
	d.order = d.order[n:]
	return images
}

// alteration returns the level of a pixel of an altered image. at interpolates the original, which is black outside.
type alteration func(at func(x, y float64) float64, x, y float64) float64

func (c labelledImage) altered(alter alteration) labelledImage {
	from := c.Gray
	at := func(x, y float64) float64 {
		left := math.Floor(x)
		top := math.Floor(y)
		level := func(dx, dy int) float64 { return float64(from.GrayAt(int(left)+dx, int(top)+dy).Y) }
		u := x - left
		v := y - top
		return (1-v)*((1-u)*level(0, 0)+u*level(1, 0)) + v*((1-u)*level(0, 1)+u*level(1, 1))
	}

	c.Gray = image.NewGray(from.Rect)
	for i := range c.Pix {
		c.Pix[i] = uint8(min(255, max(0, math.Round(alter(at, float64(i%c.Stride), float64(i/c.Stride))))))
	}
	return c
}

func mapImages(images []labelledImage, change func(labelledImage) labelledImage) []labelledImage {
	out := make([]labelledImage, len(images))
	for i, c := range images {
		out[i] = change(c)
	}
	return out
}

func (d *imageSource) noisy(gain, sigma float64) func(labelledImage) labelledImage {
	return func(c labelledImage) labelledImage {
		return c.altered(func(at func(x, y float64) float64, x, y float64) float64 {
			return gain*at(x, y) + sigma*d.random.NormFloat64()
		})
	}
}

func (d *imageSource) rotated(minDegrees, maxDegrees float64) func(labelledImage) labelledImage {
	return func(c labelledImage) labelledImage {
		sin, cos := math.Sincos((minDegrees + (maxDegrees-minDegrees)*d.random.Float64()) * math.Pi / 180)
		mid := float64(c.Stride-1) / 2
		return c.altered(func(at func(x, y float64) float64, x, y float64) float64 {
			return at(mid+(x-mid)*cos-(y-mid)*sin, mid+(x-mid)*sin+(y-mid)*cos)
		})
	}
}

// sliceNames are the levels of the factor slice. All are valid.
var sliceNames = []string{"plain", "dark", "tilted"}

// takeSlice takes n images and alters them to belong to a slice.
func (d *imageSource) takeSlice(n, slice int) []labelledImage {
	change := []func(labelledImage) labelledImage{
		func(c labelledImage) labelledImage { return c },
		d.noisy(0.15, 2),
		d.rotated(20, 40),
	}[slice]
	return mapImages(d.take(n), func(c labelledImage) labelledImage {
		c.slice = loop.Code(slice)
		return change(c)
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

// samples encodes images. A failure is kept in d.err.
func (d *imageSource) samples(images []labelledImage) []*gate.Sample {
	samples := make([]*gate.Sample, len(images))
	for i, c := range images {
		var b bytes.Buffer
		d.err = errors.Join(d.err, d.encoder.Encode(&b, c.Gray))
		samples[i] = &gate.Sample{
			Space:    imageSpace,
			Members:  []loop.Member{{Ext: "image.png", Bytes: b.Bytes()}},
			Scenario: loop.Scenario{Codes: []loop.Code{c.class, c.slice}, Fractions: []uint32{0, 0}},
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
// reject.
func (o *options) baselines(
	ctx context.Context, part, set string, groups []group,
) (rejected map[string]map[string]float64, err error) {
	dir := filepath.Join(o.dir, set)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}

	for _, g := range groups {
		for i, s := range g.samples {
			if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%d.png", g.name, i)),
				s.Members[0].Bytes, 0o600); err != nil {
				return nil, err
			}
		}
	}

	err = o.python(ctx, neighboursScript, &rejected, part, dir)
	return rejected, err
}
