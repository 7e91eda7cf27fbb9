package campaigns

import (
	"context"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
	"hone/server/httpapi/spaces"
)

// maxGaps is the maximum number of slices in each list.
const maxGaps = 10

func (c *routes) registerGaps(to huma.API) {
	route.Add(to, c, c.findGaps, route.Get("/v1/campaigns/{name}/gaps", "campaign-gaps",
		"Find a campaign's data gaps", "Campaigns", api.RoleViewer),
		"Lists under-represented scenarios, combinations on which the model fails, and rare but costly slices. The",
		"deployment distribution is estimated from observations or, where they are few, from the space's target.")
}

func (c *routes) findGaps(ctx context.Context, in *CampaignPath) (out api.Gaps, err error) {
	models, err := c.Coordinator.Models(ctx, in.Name)
	if err != nil {
		return out, err
	}

	var space *loop.Space
	var query loop.EvidenceQuery
	var sequence uint64
	unboosted := 1.0
	err = c.viewCampaign(ctx, in.Name, func(s *state.State, campaign *state.Campaign, campaignSpace *loop.Space) {
		space = campaignSpace
		sequence = s.Sequence()
		query = leader.EvidenceQuery(s, campaign, &loop.Policy{Window: 1}, &models)
		unboosted = unboostedPart(s.Rounds(in.Name))
	})
	if err != nil {
		return out, err
	}

	out = api.Gaps{
		Campaign:         in.Name,
		Space:            humanize.Versioned(space.Name, space.Version),
		Boosted:          1 - unboosted,
		Sources:          []string{},
		Models:           []string{},
		Underrepresented: []api.Underrepresented{},
		Breaking:         []api.BreakingSlice{},
		Costly:           []api.CostlySlice{},
	}

	for _, m := range query.Models {
		if name := m.ModelLine + "@" + m.Version; !slices.Contains(out.Models, name) {
			out.Models = append(out.Models, name)
		}
	}

	evidence, _, err := c.currentEvidence(ctx, query)
	if err != nil {
		return out, err
	}
	schema, err := api.Schema(ctx, c.Queries.Query, space.Name, sequence)
	if err != nil {
		return out, err
	}

	g := gapQueries{view: c.Queries, space: space, schema: schema, atLeast: sequence}
	if err := g.addUnderrepresented(ctx, &out, unboosted); err != nil {
		return out, err
	}
	err = g.addFailing(ctx, &out, &evidence)
	return out, err
}

// unboostedPart returns the fraction of a campaign's training samples that are not in boosted components.
func unboostedPart(rounds []state.Round) float64 {
	all := uint64(0)
	boosted := uint64(0)
	for _, round := range rounds {
		for _, k := range round.Decided.Round.Components {
			if k.Domain == loop.Train {
				all += k.Quota
				if k.Reason != nil {
					boosted += k.Quota
				}
			}
		}
	}
	return 1 - float64(boosted)/float64(max(all, 1))
}

// gapQueries runs the gap queries on the tables of a space.
type gapQueries struct {
	view    route.Queries
	space   *loop.Space
	schema  string
	atLeast uint64
}

// gapRow is a row of the query gaps.
type gapRow struct {
	// Fixed maps the factors of the slice to their levels.
	Fixed                 map[string]string
	Things, AllThings     float64
	Samples, AllSamples   float64
	Examples, AllExamples float64
	Sources               []string
}

// addUnderrepresented finds the under-represented slices.
func (g *gapQueries) addUnderrepresented(ctx context.Context, out *api.Gaps, unboosted float64) error {
	rows, err := route.Select[gapRow](ctx, g.view, queries.Text("gaps", g.schema, out.Campaign), g.atLeast)
	if err != nil {
		return err
	}
	if len(rows) > 0 {
		out.Sources = append(out.Sources, rows[0].Sources...)
	}

	var counts []loop.Represented
	for _, row := range rows {
		slice, ok := g.slice(row.Fixed)
		if !ok {
			continue // a level that this version does not have
		}

		counts = append(counts, loop.Represented{
			Slice:     slice,
			Observed:  loop.Presence{Count: row.Things, Of: row.AllThings},
			Made:      loop.Presence{Count: row.Samples, Of: row.AllSamples},
			Evaluated: loop.Presence{Count: row.Examples, Of: row.AllExamples},
		})
		out.Samples = max(out.Samples, int64(row.AllSamples))
	}

	underrepresented, err := g.space.Underrepresented(counts, unboosted)
	if err != nil {
		return err
	}
	for _, m := range lists.Head(underrepresented, maxGaps) {
		u := api.Underrepresented{
			Name:       g.space.Describe(m.Slice),
			Slice:      g.space.Names(m.Slice),
			Deployment: m.Deployment,
		}
		if m.Made.Of > 0 {
			u.Made = new(m.Made.Share())
		}
		if m.Evaluated.Of > 0 {
			u.Evaluated = new(m.Evaluated.Share())
		}
		out.Underrepresented = append(out.Underrepresented, u)
	}
	return nil
}

// slice converts a map from factor to level into a slice.
func (g *gapQueries) slice(fixed map[string]string) (slice loop.Slice, ok bool) {
	for name, level := range fixed {
		f := g.space.Factor(name)
		if f < 0 || g.space.Factors[f].Level(level) < 0 {
			return nil, false
		}
		slice = slice.With(loop.Predicate{Factor: f, Level: g.space.Factors[f].Level(level)})
	}
	return slice, len(slice) > 0
}

// addFailing finds the failing slices and the rare but costly ones.
func (g *gapQueries) addFailing(ctx context.Context, out *api.Gaps, e *loop.Evidence) error {
	for entry := range max(1, len(e.Learned)) {
		entryName := ""
		if len(e.Learned) > 1 {
			entryName = e.Learned[entry].Describe()
		}

		survey, err := e.Breaking(g.space, uint8(entry))
		if err != nil {
			return err
		}

		out.Examples += int64(survey.Rows)

		// The candidates for a high cost are the failing slices, and those that the space declares as risks.
		var candidates []loop.Slice
		for i, f := range slices.Concat(survey.Findings, survey.Uncertain) {
			candidates = append(candidates, f.Slice)
			if i < maxGaps {
				out.Breaking = append(out.Breaking, api.BreakingSlice{
					Name:      g.space.Describe(f.Slice),
					Slice:     g.space.Names(f.Slice),
					Rows:      f.Rows,
					Failures:  f.Failures,
					Lower:     f.Lower,
					Upper:     f.Upper,
					Lift:      f.Lift,
					Uncertain: i >= len(survey.Findings),
					Of:        entryName,
					Sentence:  f.Sentence,
				})
			}
		}

		for _, r := range g.space.Risks {
			if !slices.ContainsFunc(candidates, r.Slice.Equal) {
				candidates = append(candidates, r.Slice)
			}
		}

		shares, err := g.deploymentShares(ctx, candidates)
		if err != nil {
			return err
		}
		bySlice, overall := e.Costs(g.space, uint8(entry), candidates, shares)
		if overall.PerThousand > out.PerThousand {
			out.Rate = overall.Rate
			out.PerThousand = overall.PerThousand
		}

		for _, c := range loop.Costly(bySlice, &overall) {
			out.Costly = append(out.Costly, api.CostlySlice{
				Name:        g.space.Describe(c.Slice),
				Slice:       g.space.Names(c.Slice),
				Deployment:  c.Deployment,
				Rate:        c.Rate,
				Risk:        c.Risk,
				PerThousand: c.PerThousand,
				Of:          entryName,
			})
		}
	}

	lists.SortByDescending(out.Costly, func(s api.CostlySlice) float64 { return s.PerThousand })
	out.Costly = lists.Head(out.Costly, maxGaps)
	return nil
}

// deploymentShares returns each slice's share of deployment.
func (g *gapQueries) deploymentShares(ctx context.Context, candidates []loop.Slice) ([]float64, error) {
	observations := queries.Text("observations", g.schema)
	observed, err := spaces.Presences(ctx, g.view, g.space, candidates, observations, "_things", g.atLeast)
	if err != nil {
		return nil, err
	}

	shares := make([]float64, len(candidates))
	for i, slice := range candidates {
		target, err := g.space.Mass(slice)
		if err != nil {
			return nil, err
		}
		r := loop.Represented{Observed: observed[i]}
		shares[i] = r.Deployed(target)
	}
	return shares, nil
}
