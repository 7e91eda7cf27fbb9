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
	"hone/loop/decide"
	loopevidence "hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/server/httpapi/route"
	"hone/server/httpapi/spaces"
)

// A campaign has three kinds of data gap, each a list of slices:
//
//   - under-represented: deployment has a larger share of the slice than the samples or the evaluation examples have
//   - breaking: the model fails unusually often on the slice
//   - costly: the slice is rare, but its failures are expensive

// maxGaps is the maximum number of slices in each list. The breaking slices have that limit for each objective.
const maxGaps = 10

func (c *routes) registerGaps(to huma.API) {
	route.Add(to, c, c.findGaps,
		route.Get("/v1/campaigns/{name}/gaps", "campaign-gaps",
			"Find a campaign's data gaps", "Campaigns", api.RoleViewer),
		"Lists under-represented scenarios, combinations on which the model fails, and rare but costly slices. The",
		"deployment distribution is estimated from observations or, where they are few, from the space's target.")
}

// findGaps returns a campaign's three lists of gaps.
func (c *routes) findGaps(ctx context.Context, in *CampaignPath) (out api.Gaps, err error) {
	models, err := c.Coordinator.Models(ctx, in.Name)
	if err != nil {
		return out, err
	}

	// Only the newest sealed version of each model line counts as evidence, hence the window of 1.
	var space *loop.Space
	var query loop.EvidenceQuery
	var sequence uint64
	unboosted := 1.0
	err = c.viewCampaign(ctx, in.Name, func(s *state.State, campaign *state.Campaign, campaignSpace *loop.Space) {
		space = campaignSpace
		sequence = s.Sequence()
		query = leader.EvidenceQuery(s, campaign, &decide.Policy{Window: 1}, &models)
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
		out.Models = lists.AppendUnique(out.Models, m.ModelLine+"@"+m.Version)
	}

	evidence, _, err := c.currentEvidence(ctx, query)
	if err != nil {
		return out, err
	}
	schema, err := api.Schema(ctx, c.Queries.Query, space.Name, sequence)
	if err != nil {
		return out, err
	}

	finder := gapQueries{view: c.Queries, space: space, schema: schema, atLeast: sequence}
	if err := finder.addUnderrepresented(ctx, &out, unboosted); err != nil {
		return out, err
	}
	err = finder.addBreakingAndCostly(ctx, &out, &evidence)
	return out, err
}

// unboostedPart returns the fraction of a campaign's training samples that are not in boosted components.
func unboostedPart(rounds []state.Round) float64 {
	var all, boosted uint64
	for _, round := range rounds {
		for _, component := range round.Decided.Round.Components {
			if component.Domain == sample.Train {
				all += component.Quota
				if component.Reason != nil { // only a boost has a reason
					boosted += component.Quota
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
	Fixed map[string]string
	// Each pair has the count in the slice and the total: of observed items, samples and evaluation examples.
	Things, AllThings     float64
	Samples, AllSamples   float64
	Examples, AllExamples float64
	Sources               []string
	Earliest, Latest      int64
}

// addUnderrepresented finds the under-represented slices. Boosts lower the share of all other slices on purpose, so
// the comparison allows for them: unboosted is the fraction of the training samples outside boosts.
func (g *gapQueries) addUnderrepresented(ctx context.Context, out *api.Gaps, unboosted float64) error {
	rows, err := route.Select[gapRow](ctx, g.view, queries.Text("gaps", g.schema, out.Campaign), g.atLeast)
	if err != nil {
		return err
	}
	if len(rows) > 0 && len(rows[0].Sources) > 0 {
		out.Sources = rows[0].Sources
		out.From = route.RFC3339(rows[0].Earliest)
		out.Until = route.RFC3339(rows[0].Latest)
	}

	var counts []space.Represented
	for _, row := range rows {
		slice, ok := g.slice(row.Fixed)
		if !ok {
			continue // a level that this version does not have
		}

		counts = append(counts, space.Represented{
			Slice:     slice,
			Observed:  space.Presence{Count: row.Things, Of: row.AllThings},
			Made:      space.Presence{Count: row.Samples, Of: row.AllSamples},
			Evaluated: space.Presence{Count: row.Examples, Of: row.AllExamples},
		})
		out.Samples = max(out.Samples, int64(row.AllSamples))
	}

	// Compare the shares, and describe the largest gaps.
	underrepresented, err := g.space.Underrepresented(counts, unboosted)
	if err != nil {
		return err
	}
	for _, gap := range lists.Head(underrepresented, maxGaps) {
		out.Underrepresented = append(out.Underrepresented, api.Underrepresented{
			Name:       g.space.Describe(gap.Slice),
			Slice:      g.space.Names(gap.Slice),
			Deployment: gap.Deployment,
			Made:       spaces.Share(gap.Made),
			Evaluated:  spaces.Share(gap.Evaluated),
		})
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
		slice = slice.With(space.Predicate{Factor: f, Level: g.space.Factors[f].Level(level)})
	}
	return slice, len(slice) > 0
}

// addBreakingAndCostly finds the breaking slices and the rare but costly ones.
func (g *gapQueries) addBreakingAndCostly(ctx context.Context, out *api.Gaps, evidence *loop.Evidence) error {
	// Each entry of the campaign's learn_from is an objective with failures of its own. Evidence that lists none has
	// one objective. The response names the objective only if there are several.
	for entry := range max(1, len(evidence.Learned)) {
		entryName := ""
		if len(evidence.Learned) > 1 {
			entryName = evidence.Learned[entry].Describe()
		}

		// Search for the slices that fail more than the rest.
		survey, err := evidence.Breaking(g.space, uint8(entry))
		if err != nil {
			return err
		}

		out.Examples += int64(survey.Rows)

		// The candidates for a high cost are the breaking slices, and those that the space declares as risks.
		var candidates []loop.Slice
		for i, finding := range slices.Concat(survey.Findings, survey.Uncertain) {
			candidates = append(candidates, finding.Slice)
			if i < maxGaps {
				out.Breaking = append(out.Breaking, api.BreakingSlice{
					Name:      g.space.Describe(finding.Slice),
					Slice:     g.space.Names(finding.Slice),
					Rows:      finding.Rows,
					Failures:  finding.Failures,
					Lower:     finding.Lower,
					Upper:     finding.Upper,
					Lift:      finding.Lift,
					Uncertain: i >= len(survey.Findings),
					Of:        entryName,
					Sentence:  finding.Sentence,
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
		bySlice, total := evidence.Costs(g.space, uint8(entry), candidates, shares)

		// The overall figures are those of the objective whose failures cost most per 1,000 items in deployment.
		if total.PerThousand > out.PerThousand {
			out.Rate = total.Rate
			out.PerThousand = total.PerThousand
		}

		for _, cost := range loopevidence.Costly(bySlice, &total) {
			out.Costly = append(out.Costly, api.CostlySlice{
				Name:        g.space.Describe(cost.Slice),
				Slice:       g.space.Names(cost.Slice),
				Deployment:  cost.Deployment,
				Rate:        cost.Rate,
				Risk:        cost.Risk,
				PerThousand: cost.PerThousand,
				Of:          entryName,
			})
		}
	}

	lists.SortByDescending(out.Costly, func(s api.CostlySlice) float64 { return s.PerThousand })
	out.Costly = lists.Head(out.Costly, maxGaps)
	return nil
}

// deploymentShares estimates each slice's share of deployment from the observations, with its share of the target as
// the prior. The column _things has the number of observed items that a row stands for.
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
		r := space.Represented{Observed: observed[i]}
		shares[i] = r.Deployed(target)
	}
	return shares, nil
}
