package report

import (
	"context"

	"hone/api"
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
	return queryRows[loop.Reference](ctx, q, queries.Text("real_datasets", q.arm.schema, q.arm.Name))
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
