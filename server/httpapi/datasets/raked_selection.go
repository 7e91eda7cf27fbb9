package datasets

import (
	"context"
	"fmt"
	"iter"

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
	rounds    map[int]roundInSpace
	newest    roundInSpace
	floor     float64
	raking    space.Raking

	// sampler is that of the previous sample's round.
	sampler *loop.Sampler
}

type roundInSpace struct {
	round *loop.Round
	space *loop.Space
}

// newRakedSelection returns nil for a source that has the weights of its manifest.
func newRakedSelection(s *state.State, source *state.Source) (*rakedSelection, error) {
	if !presentWeightsTest(s)(source) {
		return nil, nil
	}

	r := &rakedSelection{selection: source.Selection, rounds: map[int]roundInSpace{}}
	for _, selected := range source.Selection {
		if _, isKnown := r.rounds[selected.Round]; isKnown {
			continue
		}
		round, ok := s.Round(source.Campaign, selected.Round)
		if !ok {
			return nil, fmt.Errorf("campaign %q has no round %d", source.Campaign, selected.Round)
		}

		decided := round.Decided
		version, _ := s.Space(decided.Space, decided.Round.SpaceVersion)
		r.newest = roundInSpace{&decided.Round, version.Space}
		r.rounds[selected.Round] = r.newest
		if policy, ok := s.Policy(decided.Policy, decided.Round.PolicyVersion); ok {
			r.floor = decide.WeightingFloor(policy.Policy)
		}
	}
	return r, nil
}

// fit prepares the weights. Withdrawn and erased samples take part, so that a version's weights never change.
func (r *rakedSelection) fit(ctx context.Context) error {
	shares, err := space.FlooredShares(r.newest.space, r.newest.round, r.floor)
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
	if r.sampler == nil || space.RoundOf(r.sampler).Number != name.Round {
		own := r.rounds[name.Round]
		r.sampler, err = loop.NewSampler(own.space, own.round)
		if err != nil {
			return nil, false, err
		}
	}

	scenario, err := r.sampler.Scenario(name.Domain, name.Component, name.Index)
	return scenario.Codes, false, err
}
