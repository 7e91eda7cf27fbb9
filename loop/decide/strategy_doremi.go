package decide

import (
	"math"

	"hone/loop/roundnote"
	"hone/loop/space"
)

// doremiStrategy reweights the levels of every factor by exponentiated gradient ascent on their excess
// failure rate: a(l) ← a(l)·exp(η·max(0, p(l) - p)), normalised, then mixed with a uniform share c (Xie et
// al. 2023, "DoReMi", algorithm 1, after the group DRO of Sagawa et al. 2020). A factor's levels are DoReMi's
// domains.
//
// It differs from the paper in two ways. There is no reference model, so the excess is measured against the
// deployment failure rate. And DoReMi samples from the average of all steps, which a campaign cannot wait
// for, so each round samples from the current step.
type doremiStrategy struct{}

const (
	doremiRate   = 1.0  // η
	doremiSmooth = 1e-3 // c
	// doremiMaxSum bounds the sum of a level's steps, so that the exponential does not overflow.
	doremiMaxSum = 50
)

func (doremiStrategy) floor(p *Policy) float64 { return p.Floor }

func (doremiStrategy) propose(d *decision) (proposal, error) {
	// sums[f][l] is the sum of all steps of level l of factor f, so a(l) is its share in the base times exp(sum).
	sums := space.PerLevel[float64](d.space)
	for _, s := range d.previousScores() {
		if len(s.Slice) == 1 {
			sums[s.Slice[0].Factor][s.Slice[0].Level] = s.Value
		}
	}

	// Without new evidence no step is taken, but the accumulated sums still apply.
	if e := d.reweightToDeployment(); e != nil {
		for f, levels := range e.levels(d.space) {
			for l := range levels {
				excess := max(0, levels[l].smoothed(e.rate, levelSmoothing)-e.rate)
				sums[f][l] = min(doremiMaxSum, sums[f][l]+doremiRate*excess)
			}
		}
	}

	if !d.storeLevelScores(sums) {
		return proposal{}, nil
	}

	tilt := neutralTilt(d.space)
	base := d.space.Shares(d.round.Base)
	for f := range sums {
		levels := len(sums[f])
		total := 0.0
		for l, sum := range sums[f] {
			total += float64(base[f][l] * math.Exp(sum))
		}

		for l, sum := range sums[f] {
			// (1-c)·a + c/L, divided by the level's share in the base.
			tilt[f][l] = (1 - doremiSmooth) * math.Exp(sum) / total
			if share := base[f][l]; share > 0 {
				tilt[f][l] += doremiSmooth / (float64(levels) * share)
			}
		}
	}

	d.note(roundnote.StrategyDoReMi, d.mostTilted(tilt))
	return proposal{curriculum: 1, tilt: tilt}, nil
}
