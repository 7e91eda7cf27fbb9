package gates

import (
	"bytes"
	"compress/gzip"
	"encoding/csv"
	"fmt"
	"image"
	"image/png"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"

	"hone/api/spec"
	"hone/examples/shapes"
	"hone/loop"
)

// realSet is a set of samples without planted duplicates.
type realSet struct {
	name   string
	count  int
	member func(i int) (loop.Member, error) // returns the only file of sample i
	// images and their classes, or texts, are set if the set was read from files.
	images  []image.Image
	classes []byte
	texts   []string
}

// realSets returns Hone's own shapes, and the sets whose files are given.
func realSets(o *options) ([]realSet, error) {
	drawn, err := shapesSet(o.seed, o.orQuick(60_000, 200))
	if err != nil {
		return nil, err
	}

	sets := []realSet{drawn}
	for _, source := range []struct {
		name, flag string
		read       func(file string) (realSet, error)
	}{{"mnist", "mnist-images", idxSet}, {"fashion", "fashion-images", idxSet}, {"banking77", "banking77", csvSet}} {
		file := o.flags.String(source.flag)
		if file == "" {
			fmt.Fprintf(o.log, "skipping %s: --%s is not given\n", source.name, source.flag)
			continue
		}

		set, err := source.read(file)
		if err != nil {
			return nil, fmt.Errorf("--%s: %w", source.flag, err)
		}
		set.name = source.name
		if set.images != nil {
			set.count = o.orQuick(set.count, min(set.count, 200))
			set.images = set.images[:set.count]
		}
		sets = append(sets, set)
	}

	return sets, nil
}

// shapesSet draws the demo's images, with levels taken uniformly.
func shapesSet(seed uint64, count int) (realSet, error) {
	space, err := spec.ParseSpace(shapes.SpaceDocument)
	if err != nil {
		return realSet{}, err
	}

	renderer, err := shapes.NewRenderer(&space, shapes.World{})
	if err != nil {
		return realSet{}, err
	}

	return realSet{
		name:  "shapes",
		count: count,
		member: func(i int) (loop.Member, error) {
			random := rand.New(rand.NewPCG(seed, uint64(i)))
			codes := make([]loop.Code, len(space.Factors))
			for f := range codes {
				codes[f] = loop.Code(random.IntN(len(space.Factors[f].Levels)))
			}

			picture, _, err := renderer.Render(codes, random.Uint64())
			if err != nil {
				return loop.Member{}, err
			}
			return loop.Member{Ext: shapes.ImageMember, Bytes: picture.PNG()}, nil
		},
	}, nil
}

// idxSet reads images of 28 x 28 and their labels, in MNIST's format and with its file names.
func idxSet(file string) (realSet, error) {
	const side = 28
	const imagesHeader = 16
	const labelsHeader = 8
	pixels, err := gunzipFile(file)
	if err != nil {
		return realSet{}, err
	}

	labelsName := strings.Replace(filepath.Base(file), "images-idx3", "labels-idx1", 1)
	labels, err := gunzipFile(filepath.Join(filepath.Dir(file), labelsName))
	if err != nil {
		return realSet{}, err
	}

	set := realSet{count: len(labels) - labelsHeader}
	if set.count <= 0 || len(pixels) != imagesHeader+set.count*side*side {
		return set, fmt.Errorf("%s and its labels are not in MNIST's format", file)
	}

	set.classes = labels[labelsHeader:]
	for i := range set.count {
		set.images = append(set.images, &image.Gray{
			Pix:    pixels[imagesHeader+i*side*side:][:side*side],
			Stride: side,
			Rect:   image.Rect(0, 0, side, side),
		})
	}

	encoder := png.Encoder{CompressionLevel: png.NoCompression, BufferPool: new(oneBuffer)}
	set.member = func(i int) (loop.Member, error) {
		var b bytes.Buffer
		err := encoder.Encode(&b, set.images[i])
		return loop.Member{Ext: "image.png", Bytes: b.Bytes()}, err
	}
	return set, nil
}

// oneBuffer lets a single goroutine reuse the PNG encoder's memory.
type oneBuffer struct{ buffer *png.EncoderBuffer }

func (p *oneBuffer) Get() *png.EncoderBuffer  { return p.buffer }
func (p *oneBuffer) Put(b *png.EncoderBuffer) { p.buffer = b }

func gunzipFile(file string) ([]byte, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	in, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return io.ReadAll(in)
}

// csvSet reads the first column of a CSV file with a header.
func csvSet(file string) (realSet, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return realSet{}, err
	}

	rows, err := csv.NewReader(bytes.NewReader(b)).ReadAll()
	if err != nil {
		return realSet{}, err
	}

	var texts []string
	for i, row := range rows {
		if i > 0 && strings.TrimSpace(row[0]) != "" {
			texts = append(texts, row[0])
		}
	}

	if len(texts) < 9 {
		return realSet{}, fmt.Errorf("%s has only %d texts", file, len(texts))
	}

	return realSet{
		count:  len(texts),
		member: func(i int) (loop.Member, error) { return textMember(texts[i]), nil },
		texts:  texts,
	}, nil
}

func textMember(text string) loop.Member { return loop.Member{Ext: "text.txt", Bytes: []byte(text)} }
