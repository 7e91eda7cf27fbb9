package description

import (
	"context"
	"image"
	"iter"

	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/mediafile"
	"hone/dataset/media/mediareader"
	"hone/dataset/media/quality/neighbours"
	"hone/loop"
)

// Sample is a generated sample or a real image, whose files are read on demand.
type Sample struct {
	Digest loop.Digest
	Read   func() ([]loop.Member, error)
}

// InMemory returns a sample whose files have been read.
func InMemory(digest loop.Digest, members []loop.Member) Sample {
	return Sample{Digest: digest, Read: func() ([]loop.Member, error) { return members, nil }}
}

// Set yields samples, and ends at the first error. It may be iterated several times.
type Set iter.Seq2[Sample, error]

// Listed returns a set of some samples.
func Listed(samples []Sample) Set {
	return func(yield func(Sample, error) bool) {
		for _, sample := range samples {
			if !yield(sample, nil) {
				return
			}
		}
	}
}

// SetOf converts each of some items to a sample.
func SetOf[T any](items iter.Seq2[T, error], convert func(T) (Sample, error)) Set {
	return func(yield func(Sample, error) bool) {
		for item, err := range items {
			var sample Sample
			if err == nil {
				sample, err = convert(item)
			}
			if !yield(sample, err) || err != nil {
				return
			}
		}
	}
}

// Image decodes a sample's main image and turns it upright. It returns nil if there is no readable image.
func Image(members []loop.Member) image.Image {
	m := imageFile(members)
	img, err := imagefile.Decode(m.Bytes, loop.MaxPixels)
	if err != nil {
		return nil
	}
	return imagefile.Upright(img, m.Bytes)
}

// imageFile returns a sample's main image, or the preview that stands in for it. Without either, it has no bytes.
func imageFile(members []loop.Member) loop.Member {
	if m, ok := mediafile.StandIn(members); ok {
		if r, err := mediareader.Preview(context.Background(), m, 0); err == nil { // the gates have reported any error
			return loop.Member{Ext: m.Ext, Bytes: r.Preview}
		}
	}
	m, _ := annotation.MainImage(members)
	return m
}

// header returns the header of a sample's main image, or nil if that shows that the image is not readable.
func header(members []loop.Member) *imagefile.File {
	file, err := imagefile.Open(imageFile(members).Bytes, loop.MaxPixels)
	if err != nil || file.Problem != nil {
		return nil
	}
	return file
}

// members yields the files of each sample. It stores a read error in failure.
func (s Set) members(failure *error) iter.Seq[[]loop.Member] {
	return func(yield func([]loop.Member) bool) {
		for sample, err := range s {
			var members []loop.Member
			if err == nil {
				members, err = sample.Read()
			}
			if err != nil {
				*failure = err
				return
			}
			if !yield(members) {
				return
			}
		}
	}
}

// Images yields the readable images, with 16-bit ones stretched to the full range. It stores a read error in failure.
func (s Set) Images(failure *error) iter.Seq[image.Image] {
	return func(yield func(image.Image) bool) {
		white, err := new(Describer).whiteLevel(context.Background(), s) // which waits for nothing
		if err != nil {
			*failure = err
			return
		}
		for members := range s.members(failure) {
			if img := stretchedImage(members, white); img != nil && !yield(img) {
				return
			}
		}
	}
}

// medianSize returns the median size of the set's first images, from their headers.
func (s Set) medianSize() (_ image.Point, err error) {
	var sizes []image.Point
	for members := range s.members(&err) {
		if file := header(members); file != nil {
			sizes = append(sizes, image.Pt(file.Width, file.Height))
		}
		if len(sizes) == 2*neighbours.FramingImages { // a set for the framing has only about FramingImages
			break
		}
	}
	return neighbours.MedianSize(sizes), err
}
