package datasets

import (
	"context"
	"iter"

	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/sample"
	"hone/loop/space"
)

// The weights of a large version are fitted to a fixed random part of it, of about this many samples and codes at most.
const (
	maxFittedSamples = 1 << 18
	maxFittedCodes   = 1 << 23
)

// rakedSelection weights some training samples of a campaign towards the target of the newest round among them.
type rakedSelection struct {
	selection []state.Selected
	// space is the version of the newest round, and scenarios translates to it.
	space     *loop.Space
	scenarios *coordinator.Scenarios
	newest    *loop.Round
	floor     float64
	raking    space.Raking
}

// rake returns the weights of a source, or nil if it has those of its manifest.
func (c *routes) rake(ctx context.Context, source *state.Source) (*rakedSelection, error) {
	var r *rakedSelection
	c.View(ctx, func(s *state.State) {
		if !hasPresentWeights(s, source) {
			return
		}

		round, _ := s.Round(source.Campaign, source.Selection[len(source.Selection)-1].Round)
		decided := round.Decided
		version, _ := s.Space(decided.Space, decided.Round.SpaceVersion)
		r = &rakedSelection{selection: source.Selection, space: version.Space, newest: &decided.Round}
		if policy, ok := s.Policy(decided.Policy, decided.Round.PolicyVersion); ok {
			r.floor = decide.WeightingFloor(policy.Policy)
		}
	})
	if r == nil {
		return nil, nil
	}

	r.scenarios = c.Scenarios(ctx, source.Campaign, r.space.Version)
	return r, r.fit(ctx)
}

// fit prepares the weights. Withdrawn and erased samples take part, so that a version's weights never change.
func (r *rakedSelection) fit(ctx context.Context) error {
	shares, err := space.FlooredShares(r.space, r.newest, r.floor)
	if err != nil {
		return err
	}

	total := state.Count(r.selection)
	limit := uint64(min(maxFittedSamples, maxFittedCodes/max(1, len(shares))))
	var fitted [][]loop.Code
	row := uint64(0)
	for name := range samplesOf(r.selection) {
		row++
		if sample.Mix64(row)%total >= limit {
			continue
		}
		if err := ctx.Err(); err != nil {
			return err
		}

		codes, isRetired, err := r.codesOf(name)
		if err != nil {
			return err
		}
		if !isRetired {
			fitted = append(fitted, codes)
		}
	}

	r.raking = space.Rake(fitted, shares)
	return nil
}

// weights yields the samples' weights, except for the first skipped ones. A retired sample has the weight 0.
func (r *rakedSelection) weights(skipped uint64) iter.Seq2[float64, error] {
	return func(yield func(float64, error) bool) {
		row := uint64(0)
		for name := range samplesOf(r.selection) {
			row++
			if row <= skipped {
				continue
			}

			weight := 0.0
			codes, isRetired, err := r.codesOf(name)
			if err == nil && !isRetired {
				weight = r.raking.Weight(codes)
			}
			if !yield(weight, err) {
				return
			}
		}
	}
}

// codesOf returns a sample's levels in the space of the newest round, and whether that space excludes the sample.
func (r *rakedSelection) codesOf(name loop.Name) (codes []loop.Code, isRetired bool, err error) {
	scenario, err := r.scenarios.AsGenerated(name)
	if err != nil {
		return nil, false, err
	}
	translation := r.scenarios.Translation
	return translation.Scenario(scenario).Codes, translation.Retires(scenario), nil
}
