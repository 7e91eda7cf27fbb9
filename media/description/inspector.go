package description

import (
	"cmp"
	"context"
	"math"

	"hone/internal/lists"
	"hone/loop"
	"hone/media/quality/neighbours"
)

// Inspector compares a campaign's samples with its real images, and summarises their labels, on behalf of the tilt.
type Inspector struct {
	Describer
	// Reference returns the real images of a campaign's gate likeness, once they are loaded.
	Reference func(ctx context.Context, space *loop.Space, gating *loop.Gating) (*Reference, error)
	// Read returns those samples of a dataset version whose digest keep accepts.
	Read func(ctx context.Context, space *loop.Space, r loop.Reference, keep func(loop.Digest) bool) Set
}

// Compare compares samples with the real images in each view. untilted has some samples of the first round, which
// decide whether real images are compared whole or in tiles. usable marks the samples that have a readable image, and
// so a score. With fewer than two of those, or of real images, there is no comparison.
func (in *Inspector) Compare(
	ctx context.Context, space *loop.Space, gating *loop.Gating, untilted, samples Set,
) (_ []neighbours.Comparison, usable []bool, _ error) {
	reference, err := in.Reference(ctx, space, gating)
	if err != nil {
		return nil, nil, err
	}
	compared, err := in.CompareWith(ctx, reference, untilted, samples)
	return compared.Views, compared.Usable, err
}

// Compared has the results of [Inspector.Compare], and that of [neighbours.Unreached].
type Compared struct {
	Views     []neighbours.Comparison
	Usable    []bool
	Unreached []string
}

// CompareWith is [Inspector.Compare] for the given real images.
func (in *Inspector) CompareWith(ctx context.Context, reference *Reference, untilted, samples Set) (Compared, error) {
	framing, err := reference.framing(ctx, &in.Describer, untilted)
	if err != nil {
		return Compared{}, err
	}

	generated, real, usable, err := in.describeBoth(ctx, reference, samples, framing)
	if err != nil || len(generated) < 2 || len(real) < 2 {
		return Compared{Usable: usable}, err
	}
	return Compared{
		Views:     neighbours.Compare(generated, real),
		Usable:    usable,
		Unreached: neighbours.Unreached(generated, real),
	}, nil
}

// Likeness gives each sample one score, for a tilt that does not accumulate: see [neighbours.Real.Likeness]. It
// compares whole images. A sample without a readable image scores NaN, and so does the only readable sample of a set.
func (in *Inspector) Likeness(
	ctx context.Context, space *loop.Space, gating *loop.Gating, samples Set,
) ([]float64, error) {
	reference, err := in.Reference(ctx, space, gating)
	if err != nil {
		return nil, err
	}
	sampleSize, sampleErr := samples.medianSize()
	realSize, realErr := reference.steering(ctx, neighbours.FramingImages).medianSize()
	if err := cmp.Or(sampleErr, realErr); err != nil {
		return nil, err
	}

	framing := neighbours.WholeFraming(sampleSize, realSize)
	generated, real, usable, err := in.describeBoth(ctx, reference, samples, framing)
	if err != nil {
		return nil, err
	}
	var remaining []float64 // the scores of the usable samples
	if len(generated) > 1 && len(real) > 0 {
		remaining = neighbours.NewReal(real).Likeness(generated)
	}

	scores := make([]float64, len(usable))
	for i := range scores {
		scores[i] = math.NaN()
		if usable[i] && len(remaining) > 0 {
			scores[i] = remaining[0]
			remaining = remaining[1:]
		}
	}
	return scores, nil
}

// describeBoth returns the views of the usable samples, and of the real images.
func (in *Inspector) describeBoth(
	ctx context.Context, reference *Reference, samples Set, framing neighbours.Framing,
) (generated, real []*neighbours.Views, usable []bool, err error) {
	real, err = reference.describe(ctx, &in.Describer, framing)
	if err != nil {
		return nil, nil, nil, err
	}
	views, err := in.Views(ctx, samples, framing)
	return lists.Filter(views, isReadable), real, lists.Map(views, isReadable), err
}
