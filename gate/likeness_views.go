package gate

import (
	"cmp"
	"context"
	"image"
	"iter"
	"slices"
	"sync"

	"hone/internal/annotation"
	"hone/internal/imagefile"
	"hone/internal/lists"
	"hone/internal/quality/neighbours"
	"hone/loop"
)

// This file compares generated samples with the real images of the gate likeness (likeness.go) in several views. A view
// is one description of an image as a feature vector; package neighbours defines them. The framing says whether a real
// image is compared whole or cut into tiles of the samples' size.
//
// The comparison feeds the tilt, which shifts a campaign's scenarios towards those whose samples look real. The real
// images that it learns from are said to steer; the others are held out.

// maxRealViews is about the most real images, or tiles of them, that samples are compared with.
const maxRealViews = 1500

// realViews caches the views of the real images. They depend on the framing, and so on the samples' size, and are
// therefore computed on demand.
type realViews struct {
	data *Data

	mu        sync.Mutex
	byFraming map[neighbours.Framing][]*neighbours.Views
}

// CompareViews is [Stage.Likeness] in several views of the images, for a server's accumulating tilt. first yields some
// samples of the first round, and is iterated more than once; they decide whether real images are compared whole or in
// tiles. usable marks the samples that have a readable image, and so a score. With fewer than two of those, or of real
// images, there is no comparison.
func (s *Stage) CompareViews(
	ctx context.Context, space *loop.Space, gating *loop.Gating, first, samples iter.Seq2[[]byte, error],
) (_ []neighbours.Comparison, usable []bool, _ error) {
	gate, err := s.loadedLikeness(ctx, space, gating)
	if err != nil {
		return nil, nil, err
	}

	// The image sequences are lazy, so their errors are known only after ChooseFraming has consumed them.
	var sampleErr, realErr error
	sampleImages := readableImages(parsedSamples(first), &sampleErr)
	realImages := readableImages(steeringSamples(ctx, gate.views.data, neighbours.FramingImages), &realErr)
	framing := neighbours.ChooseFraming(imagefile.FullRange(sampleImages), imagefile.FullRange(realImages))
	if err := cmp.Or(sampleErr, realErr); err != nil {
		return nil, nil, err
	}

	real, err := gate.views.describe(ctx, framing)
	if err != nil {
		return nil, nil, err
	}

	generated, err := mapSamples(ctx, s, samples, func(_ *Sample, img image.Image) *neighbours.Views {
		if img == nil {
			return nil
		}
		return framing.Describe(img)
	})
	usable = lists.Map(generated, func(v *neighbours.Views) bool { return v != nil })
	generated = slices.DeleteFunc(generated, func(v *neighbours.Views) bool { return v == nil })
	if err != nil || len(generated) < 2 || len(real) < 2 {
		return nil, usable, err
	}
	return neighbours.Compare(generated, real), usable, nil
}

// SummariseLabels describes the labels of stored samples, so that a server's tilt can protect them.
func (s *Stage) SummariseLabels(ctx context.Context, samples iter.Seq2[[]byte, error]) ([]annotation.Summary, error) {
	return mapSamples(ctx, s, samples, func(sample *Sample, img image.Image) annotation.Summary {
		return annotation.Summarise(sample.Members, img)
	})
}

// describe returns the views of the real images that steer, or of tiles of them.
func (r *realViews) describe(ctx context.Context, framing neighbours.Framing) ([]*neighbours.Views, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if views, ok := r.byFraming[framing]; ok {
		return views, nil
	}

	// A small reference gives several tiles per image. Passing len(views) to Part varies the tile from call to call.
	var views []*neighbours.Views
	var err error
	perImage := max(1, maxRealViews/int(r.data.Setup.References["reference"].Samples))
	real := steeringSamples(ctx, r.data, maxRealViews*4/3) // a quarter is held out, which leaves about maxRealViews
	for img := range imagefile.FullRange(readableImages(real, &err)) {
		for range min(perImage, framing.Parts(img)) {
			views = append(views, framing.Describe(framing.Part(img, len(views))))
		}
	}
	if err != nil {
		return nil, err
	}

	r.byFraming[framing] = views
	return views, nil
}

// readableImages decodes samples one at a time, and skips those without an image. It stores a read error in failure.
func readableImages(samples iter.Seq2[*Sample, error], failure *error) iter.Seq[image.Image] {
	return func(yield func(image.Image) bool) {
		for sample, err := range samples {
			if err != nil {
				*failure = err
				return
			}
			if img, err := uprightImage(sample); err == nil && !yield(img) {
				return
			}
		}
	}
}

// whiteLevel is [imagefile.WhiteLevel] for the images of samples.
func whiteLevel(samples iter.Seq2[*Sample, error]) (white int, err error) {
	white = imagefile.WhiteLevel(readableImages(samples, &err))
	return white, err
}

// parsedSamples splits stored samples into their members.
func parsedSamples(stored iter.Seq2[[]byte, error]) iter.Seq2[*Sample, error] {
	return func(yield func(*Sample, error) bool) {
		for b, err := range stored {
			sample := new(Sample)
			if err == nil {
				_, sample.Members, _, err = loop.ReadSample(b, loop.MaxSampleBytes)
			}
			if !yield(sample, err) {
				return
			}
		}
	}
}
