package datasets

import (
	"context"
	"slices"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop/sample"
	"hone/loop/space"
)

// describeDataset converts one dataset version to its API form.
func (c *routes) describeDataset(ctx context.Context, d *state.DatasetVersion) (out api.Dataset) {
	c.View(ctx, func(s *state.State) {
		out = datasetDescriber(s)(d)
		out.Policy = strings.Join(policiesOf(s, d), ", ")
	})
	return out
}

// datasetDescriber returns datasetResponse with the fields on weights, which depend on a version's rounds. It looks
// each round up once, because a campaign's versions share them.
func datasetDescriber(s *state.State) func(*state.DatasetVersion) api.Dataset {
	type roundKey struct {
		campaign string
		number   int
	}
	unweighted := map[roundKey]bool{}
	hasUnweighted := func(source state.Mixed) bool {
		return slices.ContainsFunc(source.Selection, func(selected state.Selected) bool {
			key := roundKey{source.Campaign, selected.Round}
			if _, isKnown := unweighted[key]; !isKnown {
				round, ok := s.Round(key.campaign, key.number)
				unweighted[key] = ok && space.HasChosenScenarios(&round.Decided.Round)
			}
			return selected.Domain == sample.Train && unweighted[key]
		})
	}

	return func(d *state.DatasetVersion) api.Dataset {
		out := datasetResponse(d)
		for _, source := range selectionsOf(d) {
			if hasPresentWeights(s, &source.Source) { // they need no density
				out.PresentWeights = true
			} else if hasUnweighted(source) {
				out.Unweighted = true
			}
		}
		return out
	}
}
