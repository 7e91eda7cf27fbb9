package report

import (
	"cmp"
	"context"

	"hone/api"
	"hone/api/testset"
	"hone/internal/lists"
	"hone/loop"
)

// photographs returns a few real images that belong to the campaign, if a report may show any.
func (q *querier) photographs(ctx context.Context) ([]*api.Row, error) {
	candidates, err := q.realDatasets(ctx)
	if err != nil {
		return nil, err
	}

	for _, candidate := range candidates {
		d, err := q.client.Dataset(ctx, candidate.Dataset, candidate.Version)
		if failsReport(err) {
			return nil, err
		}
		if err == nil && !d.Protected && !d.Retired {
			rows, _, err := referenceRows(ctx, q.client, candidate, imagesPerSlice, nil)
			return rows, err
		}
	}
	return nil, nil
}

// realDatasets returns the dataset versions that may supply the photographs, the best first. Nothing replaces those
// that steer the campaign: another import of the space may have images that the user has since removed.
func (q *querier) realDatasets(ctx context.Context) ([]loop.Reference, error) {
	if reference, found := q.arm.likenessReference(); found {
		return []loop.Reference{reference}, nil
	}

	// A report is made to be shared, so it has no test images (C53).
	imported, err := queryRows[loop.Reference](ctx, q, queries.Text("real_datasets", q.arm.schema, q.arm.Name))
	return lists.Filter(imported, func(r loop.Reference) bool { return !testset.Is(r.Dataset) }), err
}

// likenessReference returns the photographs that steer the arm.
func (a *arm) likenessReference() (_ loop.Reference, found bool) {
	for _, setup := range a.GateSetups {
		if setup.Gate == loop.LikenessGate {
			return setup.References["reference"], true
		}
	}
	return loop.Reference{}, false
}

// pinFollowedPhotographs replaces each dataset that the arm follows by the newest version that has steered its latest
// round, or else by the dataset's latest version.
func (a *arm) pinFollowedPhotographs(ctx context.Context, client *api.Client) error {
	setup, _ := lists.First(a.GateSetups, func(s api.GateSetup) bool { return s.Gate == loop.LikenessGate })
	for parameter, r := range setup.References {
		if r.Version > 0 || a.Round == 0 {
			continue
		}

		round, err := client.Round(ctx, a.Name, a.Round, 0)
		if err != nil {
			return err
		}
		for _, p := range round.Decision.Photographs {
			if p.Dataset == r.Dataset {
				r.Version = p.Versions[0]
			}
		}

		// The version may have expired. The sections then say that they have no real images.
		d, err := client.Dataset(ctx, r.Dataset, r.Version)
		if failsReport(err) {
			return err
		}
		r.Version = cmp.Or(d.Version, r.Version)
		setup.References[parameter] = r
	}
	return nil
}
