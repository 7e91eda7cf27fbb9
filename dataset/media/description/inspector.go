package description

import (
	"context"

	"hone/dataset/media/quality/neighbours"
	"hone/internal/lists"
	"hone/loop"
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
	compared, err := in.CompareWith(ctx, space, reference, untilted, samples)
	return compared.Views, compared.Usable, err
}

// Compared has the results of [Inspector.Compare], and that of [neighbours.Unreached].
type Compared struct {
	Views     []neighbours.Comparison
	Usable    []bool
	Unreached []string
}

// CompareWith is [Inspector.Compare] for the given real images.
func (in *Inspector) CompareWith(
	ctx context.Context, space *loop.Space, reference *Reference, untilted, samples Set,
) (Compared, error) {
	framing, err := reference.framing(ctx, &in.Describer, untilted)
	if err != nil {
		return Compared{}, err
	}
	in.noteFraming(space, framing)

	real, err := reference.describe(ctx, &in.Describer, framing)
	if err != nil {
		return Compared{}, err
	}
	views, err := in.Views(ctx, samples, framing)
	generated := lists.Filter(views, isReadable)
	usable := lists.Map(views, isReadable)
	if err != nil || len(generated) < 2 || len(real) < 2 {
		return Compared{Usable: usable}, err
	}
	return Compared{
		Views:     neighbours.Compare(generated, real),
		Usable:    usable,
		Unreached: neighbours.Unreached(generated, real),
	}, nil
}
