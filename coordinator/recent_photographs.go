package coordinator

import (
	"context"
	"slices"

	"hone/coordinator/leader"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/media/description"
)

// followPhotographs compares the recent samples with the recent photographs, and records in the budget which versions
// those were (C48). It returns no scores for a source without usable new photographs, so that the tilt stays.
func (x *inspection) followPhotographs(ctx context.Context, d *leader.Decision) (scores []loop.SampleScores, _ error) {
	var withObjects *leader.PhotographSource
	for i, source := range d.Photographs { // the objects come first
		isRecord := func(p space.RecentPhotographs) bool { return p.Objects == source.Objects }

		// If one dataset is both sources, only its objects are compared, as long as there are enough.
		isCovered := withObjects != nil && slices.Equal(withObjects.Versions, source.Versions)
		if isCovered {
			d.Budget.Photographs = slices.DeleteFunc(d.Budget.Photographs, isRecord)
			continue
		}

		candidates := description.Candidates{Versions: source.Versions, New: source.New, Objects: source.Objects}
		pool, err := x.c.options.Inspector.Pool(ctx, x.space, candidates)
		if err != nil {
			return nil, err
		}
		found, err := x.compareWithPool(ctx, pool, source.Objects)
		if err != nil {
			return nil, err
		}

		scores = append(scores, found...)
		if source.Objects && found != nil {
			withObjects = &d.Photographs[i]
		}
		if at := slices.IndexFunc(d.Budget.Photographs, isRecord); at >= 0 {
			x.recordPool(&d.Budget.Photographs[at], pool, len(found) > 0)
		}
	}
	return scores, nil
}

func (x *inspection) compareWithPool(
	ctx context.Context, pool *description.Pool, byObjects bool,
) ([]loop.SampleScores, error) {
	switch {
	case len(pool.Used) == 0:
		return nil, nil
	case byObjects:
		return x.objects(ctx, pool.Reference())
	}
	return x.likenessByComparison(ctx, pool.Reference())
}

func (x *inspection) recordPool(record *space.RecentPhotographs, pool *description.Pool, gaveScores bool) {
	record.Images = pool.Images()
	record.Skipped = pool.Skipped
	record.Unreached = x.unreached
	if gaveScores {
		record.Used = lists.Map(pool.Used, func(r loop.Reference) int { return r.Version })
	}
}
