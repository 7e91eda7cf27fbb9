package description

import (
	"cmp"
	"context"
	"slices"

	"hone/internal/lists"
	"hone/loop"
	"hone/media/annotation"
	"hone/media/quality/objects"
)

// Bounds on the work for one image.
const (
	objectsPerSample     = 8
	objectsPerPhotograph = 32
	maxComparedPixels    = 1 << 20
)

// ScoreObjects is [objects.Scores] for samples and the labelled photographs of a reference, which must have some.
func (in *Inspector) ScoreObjects(ctx context.Context, reference *Reference, samples Set) ([]float64, error) {
	// Both sides are compared at the lower resolution, because enlarged objects would look blurred.
	sampleSize, sampleErr := samples.medianSize()
	realSize, realErr := reference.Labelled(ctx).medianSize()
	if err := cmp.Or(sampleErr, realErr); err != nil {
		return nil, err
	}
	pixels := min(sampleSize.X*sampleSize.Y, realSize.X*realSize.Y, maxComparedPixels)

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
	firstClass := func(members []loop.Member) string {
		if located, _ := annotation.Locate(members); located != nil {
			return located[0].Class
		}
		return ""
	}
	return mapSet(ctx, d.Workers, set, func(_ int, sample Sample) (string, error) {
		return cached(ctx, d, key{digest: sample.Digest, kind: kindObjectClass}, sample, firstClass)
	})
}

func (r *Reference) describeObjects(ctx context.Context, d *Describer, pixels int) ([]objects.Object, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return memoised(r.objects, maxFramings, pixels, func() ([]objects.Object, error) {
		byImage, err := d.uncached().objects(ctx, r.Labelled(ctx), objectsPerPhotograph, pixels)
		return slices.Concat(byImage...), err
	})
}

// objects describes up to limit objects of each sample. Most samples are compared once, so it caches nothing.
func (d *Describer) objects(ctx context.Context, set Set, limit, pixels int) ([][]objects.Object, error) {
	white, err := d.whiteLevel(ctx, set)
	if err != nil {
		return nil, err
	}

	describe := func(members []loop.Member) []objects.Object {
		located, _ := annotation.Locate(members)
		if located == nil {
			return nil
		}
		img := stretchedImage(members, white)
		if img == nil {
			return nil
		}

		chosen := objects.Subset(located, limit, func(o annotation.Object) string { return o.Class })
		return lists.Map(chosen, func(o annotation.Object) objects.Object { return objects.Describe(img, o, pixels) })
	}
	return mapSet(ctx, d.Workers, set, func(_ int, sample Sample) ([]objects.Object, error) {
		return compute(ctx, d, sample, describe)
	})
}
