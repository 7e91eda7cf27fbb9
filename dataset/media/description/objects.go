package description

import (
	"cmp"
	"context"
	"image"
	"slices"

	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/quality/objects"
	"hone/internal/lists"
	"hone/loop"
)

// Bounds on the work for one image.
const (
	objectsPerSample     = 8
	objectsPerPhotograph = 32
	maxComparedPixels    = 1 << 20
)

// ScoreObjects is [objects.Scores] for samples and the labelled photographs of a reference, which must have some.
func (in *Inspector) ScoreObjects(ctx context.Context, s *loop.Space, reference *Reference, samples Set) ([]float64, error) {
	// Both sides are compared at the lower resolution, because enlarged objects would look blurred.
	sampleSize, sampleErr := samples.medianSize()
	realSize, realErr := reference.Labelled(ctx).medianSize()
	if err := cmp.Or(sampleErr, realErr); err != nil {
		return nil, err
	}
	pixels := min(sampleSize.X*sampleSize.Y, realSize.X*realSize.Y, maxComparedPixels)
	in.store(spaceKey(s, kindObjectPixels), result{Pixels: pixels})

	real, err := reference.describeObjects(ctx, &in.Describer, pixels)
	if err != nil {
		return nil, err
	}
	generated, err := in.objects(ctx, samples, objectsPerSample, pixels)
	if err != nil {
		return nil, err
	}
	return objects.Scores(generated, real), nil
}

// ObjectClasses returns the class of each sample's first object, or "".
func (d *Describer) ObjectClasses(ctx context.Context, set Set) ([]string, error) {
	firstClass := func(members []loop.Member) (r result) {
		if located, _ := annotation.Locate(members); located != nil {
			r.Summary.Class = located[0].Class
		}
		return r
	}
	return mapSet(ctx, d.Workers, set, func(_ int, sample Sample) (string, error) {
		r, err := d.cached(ctx, key{Digest: sample.Digest, Kind: kindObjectClass}, sample, firstClass)
		return r.Summary.Class, err
	})
}

func (r *Reference) describeObjects(ctx context.Context, d *Describer, pixels int) ([]objects.Object, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return memoised(r.objects, maxFramings, pixels, func() ([]objects.Object, error) {
		byImage, err := d.objects(ctx, r.Labelled(ctx), objectsPerPhotograph, pixels)
		return slices.Concat(byImage...), err
	})
}

// objects describes up to limit objects of each sample.
func (d *Describer) objects(ctx context.Context, set Set, limit, pixels int) ([][]objects.Object, error) {
	white, err := d.whiteLevel(ctx, set)
	if err != nil {
		return nil, err
	}

	describe := func(members []loop.Member) result {
		return objectsOf(members, func() image.Image { return stretchedImage(members, white) }, limit, pixels)
	}
	return mapSet(ctx, d.Workers, set, func(_ int, sample Sample) ([]objects.Object, error) {
		r, err := d.cached(ctx, objectsKey(sample.Digest, white, limit, pixels), sample, describe)
		return r.Objects, err
	})
}

// RememberObjects caches the objects in a sample's upright image, if the space's latest comparison was of objects.
func (d *Describer) RememberObjects(s *loop.Space, digest loop.Digest, members []loop.Member, img image.Image) {
	latest, isFound := d.peek(spaceKey(s, kindObjectPixels))
	if !isFound || imagefile.WhiteOf(img) != 0 { // the stretch of a 16-bit image depends on its whole set
		return
	}
	described := objectsOf(members, func() image.Image { return img }, objectsPerSample, latest.Pixels)
	d.store(objectsKey(digest, 0, objectsPerSample, latest.Pixels), described)
}

func objectsKey(digest loop.Digest, white, limit, pixels int) key {
	return key{Digest: digest, Kind: kindObjects, White: white, Limit: limit, Pixels: pixels}
}

// objectsOf calls decode only if the sample has objects.
func objectsOf(members []loop.Member, decode func() image.Image, limit, pixels int) result {
	located, _ := annotation.Locate(members)
	if located == nil {
		return result{}
	}
	img := decode()
	if img == nil {
		return result{}
	}

	chosen := objects.Subset(located, limit, func(o annotation.Object) string { return o.Class })
	return result{Objects: lists.Map(chosen, func(o annotation.Object) objects.Object { return objects.Describe(img, o, pixels) })}
}
