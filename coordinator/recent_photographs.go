package coordinator

import (
	"context"
	"slices"

	"hone/coordinator/leader"
	"hone/dataset/media/description"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
)

// followPhotographs compares the recent samples with the recent photographs, and records in the budget which versions
// those were (C48). Without usable new photographs it returns no scores, so that the tilt stays.
func (x *inspection) followPhotographs(ctx context.Context, d *leader.Decision) (scores []evidence.SampleScores, _ error) {
	var objectVersions []loop.Reference // set once new labelled objects have given scores
	var idle []leader.PhotographSource
	for _, source := range d.Photographs { // the objects come first
		// If one dataset is both sources, only its objects are compared, as long as there are enough.
		if objectVersions != nil && slices.Equal(objectVersions, source.Versions) {
			isOfObjects := func(p space.RecentPhotographs) bool { return p.Objects }
			d.Budget.Photographs = lists.Filter(d.Budget.Photographs, isOfObjects)
			continue
		}

		candidates := description.Candidates{Versions: source.Versions, New: source.New, Objects: source.Objects}
		found, err := x.compareWithPool(ctx, candidates, &d.Budget)
		switch {
		case err != nil:
			return nil, err
		case len(found) == 0:
			idle = append(idle, source)
		case source.Objects:
			objectVersions = source.Versions
		}
		scores = append(scores, found...)
	}
	if len(scores) == 0 {
		return nil, nil
	}

	// A step forgets what its scores do not support. So a source without news joins it with its earlier versions.
	for _, source := range idle {
		if len(source.Earlier) == 0 {
			continue
		}
		candidates := description.Candidates{Versions: source.Earlier, New: len(source.Earlier), Objects: source.Objects}
		found, err := x.compareWithPool(ctx, candidates, &d.Budget)
		if err != nil {
			return nil, err
		}
		scores = append(scores, found...)
	}
	return scores, nil
}

// compareWithPool scores the samples by the usable candidates, and completes their record in the budget, if it has one.
func (x *inspection) compareWithPool(
	ctx context.Context, candidates description.Candidates, budget *space.Budget,
) (scores []evidence.SampleScores, _ error) {
	pool, err := x.c.options.Inspector.Pool(ctx, x.space, candidates)
	switch {
	case err != nil, len(pool.Used) == 0:
	case candidates.Objects:
		scores, err = x.objects(ctx, pool.Reference())
	default:
		scores, err = x.likenessByComparison(ctx, pool.Reference())
	}

	record := lists.Find(budget.Photographs, func(p *space.RecentPhotographs) bool {
		return p.Objects == candidates.Objects
	})
	if err != nil || record == nil {
		return scores, err
	}

	record.Images = pool.Images()
	record.Skipped = append(record.Skipped, pool.Skipped...)
	if len(scores) > 0 {
		record.Used = lists.Map(pool.Used, func(r loop.Reference) int { return r.Version })
	}
	if !candidates.Objects {
		record.Unreached = x.unreached
	}
	return scores, nil
}
