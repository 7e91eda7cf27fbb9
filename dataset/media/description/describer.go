package description

import (
	"cmp"
	"context"
	"fmt"
	"image"
	"math"

	"golang.org/x/sync/errgroup"

	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/quality/neighbours"
	"hone/internal/lists"
	"hone/internal/lru"
	"hone/loop"
)

// Describer describes sets of samples. It is safe for concurrent use, and its results must not be modified.
type Describer struct {
	// Workers is how many samples one call describes at a time. Default: 1.
	Workers int
	// Reserve, if set, waits for the CPU and the memory to decode a sample.
	Reserve func(ctx context.Context, members []loop.Member) (release func(), err error)
	// Archive, if set, has the results of the last process.
	Archive *Archive

	// Views take 5 KB, so at least the latest 5,000 samples stay cached.
	cache lru.Cache[key, result]
}

// Remember caches the views of a sample's upright image, which it does not modify.
func (d *Describer) Remember(digest loop.Digest, img image.Image, framing neighbours.Framing) {
	white := imagefile.WhiteOf(img)
	d.store(key{Digest: digest, Kind: kindWhite}, result{White: white})

	// An image that uses only its low bits must first be stretched, by an amount that depends on its whole set.
	if white == 0 || white == math.MaxUint16 {
		d.store(viewsKey(digest, white, framing), result{Views: []*neighbours.Views{framing.Describe(img)}})
	}
}

// Forget empties the cache. The Archive follows erasures by itself.
func (d *Describer) Forget() { d.cache.Clear() }

// Views describes the whole image of each sample. An entry is nil if the sample has no readable image.
func (d *Describer) Views(ctx context.Context, set Set, framing neighbours.Framing) ([]*neighbours.Views, error) {
	white, err := d.whiteLevel(ctx, set)
	if err != nil {
		return nil, err
	}
	return d.viewsAt(ctx, set, framing, white)
}

// viewsAt is Views for a known white level.
func (d *Describer) viewsAt(
	ctx context.Context, set Set, framing neighbours.Framing, white int,
) ([]*neighbours.Views, error) {
	describe := func(members []loop.Member) result {
		img := stretchedImage(members, white)
		if img == nil {
			return result{}
		}
		return result{Views: []*neighbours.Views{framing.Describe(img)}}
	}
	return mapSet(ctx, d.Workers, set, func(_ int, sample Sample) (*neighbours.Views, error) {
		r, err := d.cached(ctx, viewsKey(sample.Digest, white, framing), sample, describe)
		return r.wholeViews(), err
	})
}

// Summaries describes the labels of each sample.
func (d *Describer) Summaries(ctx context.Context, set Set) ([]annotation.Summary, error) {
	white, err := d.whiteLevel(ctx, set)
	if err != nil {
		return nil, err
	}

	summarise := func(members []loop.Member) result {
		summary := annotation.Summarise(members, nil)
		if summary.Objects > 0 { // only their size and contrast need the image
			summary = annotation.Summarise(members, stretchedImage(members, white))
		}
		return result{Summary: summary}
	}
	return mapSet(ctx, d.Workers, set, func(_ int, sample Sample) (annotation.Summary, error) {
		r, err := d.cached(ctx, key{Digest: sample.Digest, Kind: kindSummary, White: white}, sample, summarise)
		return r.Summary, err
	})
}

// Parts describes real images: each as a whole or, if the framing has tiles, up to perImage of those. An entry is empty
// if the image is not readable. The results are not cached.
func (d *Describer) Parts(
	ctx context.Context, real Set, framing neighbours.Framing, perImage int,
) ([][]*neighbours.Views, error) {
	white, err := d.uncached().whiteLevel(ctx, real)
	if err != nil {
		return nil, err
	}

	return mapSet(ctx, d.Workers, real, func(position int, sample Sample) ([]*neighbours.Views, error) {
		return compute(ctx, d, sample, func(members []loop.Member) []*neighbours.Views {
			img := stretchedImage(members, white)
			if img == nil {
				return nil
			}

			// Consecutive images contribute tiles from different places.
			count := min(perImage, framing.Parts(img))
			return lists.Tabulate(count, func(i int) *neighbours.Views {
				return framing.Describe(framing.Part(img, position*count+i))
			})
		})
	})
}

// Framing is [neighbours.ChooseFraming] for about [neighbours.FramingImages] untilted samples and real images. It
// decodes images only if their sizes leave a choice.
func (d *Describer) Framing(ctx context.Context, samples, real Set) (neighbours.Framing, error) {
	sampleSize, sampleErr := samples.medianSize()
	realSize, realErr := real.medianSize()
	if err := cmp.Or(sampleErr, realErr); err != nil {
		return neighbours.Framing{}, err
	}

	describeSamples := func(whole neighbours.Framing) (views []*neighbours.Views) {
		views, sampleErr = d.Views(ctx, samples, whole)
		return lists.Filter(views, isReadable)
	}
	framing := neighbours.ChooseFraming(sampleSize, realSize, describeSamples, real.Images(&realErr))
	return framing, cmp.Or(sampleErr, realErr)
}

func isReadable(v *neighbours.Views) bool { return v != nil }

// uncached returns a describer with the same limits, whose cache lasts for one call. It serves real images, whose
// digests come from a source that need not derive them from the content.
func (d *Describer) uncached() *Describer { return &Describer{Workers: d.Workers, Reserve: d.Reserve} }

// whiteLevel is [imagefile.WhiteLevel] for a set. It decodes only 16-bit images.
func (d *Describer) whiteLevel(ctx context.Context, set Set) (white int, failure error) {
	whiteOf := func(members []loop.Member) result {
		if file := header(members); file == nil || !file.MayHave16Bits() {
			return result{}
		}
		return result{White: imagefile.WhiteOf(Image(members))}
	}

	white = imagefile.CommonWhite(func(yield func(int) bool) {
		for sample, err := range set {
			var r result
			if err == nil {
				r, err = d.cached(ctx, key{Digest: sample.Digest, Kind: kindWhite}, sample, whiteOf)
			}
			failure = err
			if err != nil || !yield(r.White) {
				return
			}
		}
	})
	return white, failure
}

func stretchedImage(members []loop.Member, white int) image.Image {
	img := Image(members)
	imagefile.Stretch(img, 0, white)
	return img
}

// cached returns the result with that key, and computes it on a miss.
func (d *Describer) cached(ctx context.Context, k key, sample Sample, describe func([]loop.Member) result) (result, error) {
	r, isFound := d.peek(k)
	var err error
	if !isFound {
		r, err = compute(ctx, d, sample, describe)
	}
	if err == nil {
		d.store(k, r)
	}
	return r, err
}

// compute reads a sample, and describes it within the describer's limits. A decoder's panic becomes an error.
func compute[T any](ctx context.Context, d *Describer, sample Sample, describe func([]loop.Member) T) (_ T, err error) {
	var none T
	members, err := sample.Read()
	if err != nil {
		return none, err
	}
	if d.Reserve != nil {
		release, err := d.Reserve(ctx, members)
		if err != nil {
			return none, err
		}
		defer release()
	}

	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("describe %s: panic: %v", sample.Digest, p)
		}
	}()
	return describe(members), nil
}

// mapSet calls f concurrently with each sample and its position, and returns the results in order.
func mapSet[T any](ctx context.Context, workers int, set Set, f func(int, Sample) (T, error)) ([]T, error) {
	var results []*T // pointers, because the slice grows while the goroutines write their results
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(max(1, workers))
	for sample, err := range set {
		if err != nil || groupCtx.Err() != nil {
			group.Go(func() error { return err }) // reports a read error through Wait
			break
		}

		position := len(results)
		result := new(T)
		results = append(results, result)
		group.Go(func() (err error) {
			*result, err = f(position, sample)
			return err
		})
	}

	if err := cmp.Or(group.Wait(), ctx.Err()); err != nil {
		return nil, err
	}
	return lists.Map(results, func(result *T) T { return *result }), nil
}
