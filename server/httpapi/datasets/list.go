package datasets

import (
	"cmp"
	"context"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/server/httpapi/route"
)

// listDescription describes the query of a route that lists dataset versions.
const listDescription = "q searches names, campaigns, splits and owners. The sort keys are name (and then version), samples and published."

var datasetOrders = route.SortKeys[*state.DatasetVersion]{
	"name": func(a, b *state.DatasetVersion) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), a.Version-b.Version)
	},
	"samples":   route.By(func(d *state.DatasetVersion) uint64 { return d.Samples }),
	"published": route.By(func(d *state.DatasetVersion) uint64 { return d.Sequence }),
}

// list returns a page of the versions that findVersions returns.
func (c *routes) list(
	ctx context.Context, q api.ListQuery, findVersions func(*state.State) []state.DatasetVersion,
) (api.DatasetList, error) {
	page, err := route.NewPage(q, "name", datasetOrders)
	if err != nil {
		return api.DatasetList{}, err
	}

	c.View(ctx, func(s *state.State) {
		versions := findVersions(s)
		for i := range versions {
			if d := &versions[i]; page.Matches(d.Name, d.Campaign, d.Split, d.Owner) {
				page.Add(d)
			}
		}
	})

	entries := page.Entries()
	if err := c.Coordinator.Publisher().CompleteDigests(ctx, entries); err != nil {
		return api.DatasetList{}, err
	}

	out := api.DatasetList{Total: page.Total}
	c.View(ctx, func(s *state.State) { out.Datasets = lists.Map(entries, datasetDescriber(s)) })
	return out, nil
}

func (c *routes) listDatasets(ctx context.Context, in *api.ListQuery) (api.DatasetList, error) {
	return c.list(ctx, *in, func(s *state.State) (latest []state.DatasetVersion) {
		for _, name := range s.Datasets() {
			d, _ := s.Dataset(name, 0)
			latest = append(latest, d)
		}
		return latest
	})
}

type versionsQuery struct {
	route.Named
	api.ListQuery
}

func (c *routes) listVersions(ctx context.Context, in *versionsQuery) (api.DatasetList, error) {
	var missing error
	out, err := c.list(ctx, in.ListQuery, func(s *state.State) []state.DatasetVersion {
		versions := s.DatasetVersions(in.Name)
		if len(versions) == 0 {
			missing = route.DatasetNotFound(s, in.Name, 0)
		}
		return versions
	})
	return out, cmp.Or(err, missing)
}
