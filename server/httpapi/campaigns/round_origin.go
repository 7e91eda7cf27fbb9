package campaigns

import (
	"context"
	"slices"

	"hone/coordinator"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

// newestModels returns the newest version of each model line in a round's evidence, as LINE@VERSION.
func newestModels(models []loop.EvidenceModel) (newest []string) {
	for _, m := range models {
		if m.Age == 0 {
			newest = lists.AppendUnique(newest, m.ModelLine+"@"+m.Version)
		}
	}
	return newest
}

// roundGenerators returns the releases that made a round's committed samples. It returns none if the view is
// unavailable, because the decision is of use without them.
func (c *routes) roundGenerators(ctx context.Context, in *RoundPath) []string {
	var sequence uint64
	c.View(ctx, func(s *state.State) { sequence = s.Sequence() })

	type release struct{ Generator string }
	rows, err := route.Select[release](ctx, c.TrustedQueries, queries.Text("round_generators", in.Name, in.Number), sequence)
	if err != nil {
		c.Logger.Warn("cannot read the generators of a round", "campaign", in.Name, "round", in.Number, "error", err)
	}
	return lists.Map(rows, func(r release) string { return r.Generator })
}

// offeredGenerators returns the releases that could make a campaign's next samples.
func (c *routes) offeredGenerators(ctx context.Context, campaign *loop.Campaign) (releases []string) {
	if campaign.GeneratorVersion != "" {
		return []string{campaign.PinnedGenerator()}
	}

	c.Coordinator.ViewAs(ctx, func(_ *state.State, l *coordinator.Leadership) {
		if l == nil { // no workers are connected to a follower
			return
		}
		for w := range l.EachWorker() {
			for _, g := range w.Generators {
				if g.Name == campaign.Generator {
					releases = lists.AppendUnique(releases, g.Name+"@"+g.Version)
				}
			}
		}
	})
	slices.Sort(releases)
	return releases
}
