package outcomemodel

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/roundnote"
	"hone/loop/space"
)

const (
	// rewardLeaves is the number of leaves per tree. rewardLimit caps a scenario's odds, as a multiple of the mean
	// odds.
	rewardLeaves = 48
	rewardLimit  = 20
)

// Reward decides which problems to generate for reinforcement learning. It returns the focus, a sampling bias towards
// those problems, and sentences that explain it.
//
// A rollout is one attempt of the model at a problem. Reward favours the problems whose rollouts get different rewards,
// since only those give a policy gradient. It weights their spread by the reward that is still missing, for two
// reasons: a rare success teaches more than a rare failure, and the model will have improved by the time that it trains
// on the problems. bench/CURRICULA.md gives the reasons.
func Reward(p *Problem) (*space.Focus, []roundnote.Note) {
	// Scale the rewards to lie between 0 and 1.
	low := slices.Min(p.column(func(r Row) float64 { return r.Value - max(0, r.Spread)/4 }))
	high := slices.Max(p.column(func(r Row) float64 { return r.Value + max(0, r.Spread)/4 }))
	if low == high {
		return nil, []roundnote.Note{roundnote.EqualRewards.With()}
	}
	rewards := p.column(func(r Row) float64 { return (r.Value - low) / (high - low) })
	successForest := p.fit(rewards, rewardLeaves)

	// Compute each row's weighted spread. If the row has no measured spread, or no row has a positive one, estimate it
	// from the success rate of similar problems.
	anyDisagree := slices.ContainsFunc(p.Rows, func(r Row) bool { return r.Spread > 0 })
	spreads := p.column(func(r Row) float64 {
		if r.Spread >= 0 && anyDisagree {
			missing := (high - r.Value) / (high - low)
			return r.Spread / (high - low) * max(missing, 1e-6)
		}
		rate := successForest.predict(r.Features)
		return 2 * max(rate*(1-rate)*(1-rate), 1e-6)
	})

	// Down-weight the regions in which the model has stopped improving: their spread is probably noise.
	stalled := p.stalled(spreads, rewards, stallLeaves)
	for i, row := range p.Rows {
		spreads[i] *= 1 - float64(0.75*stalled(row.Features))
	}

	// Sample in proportion to the cube of the predicted spread.
	spreadForest := p.fit(spreads, rewardLeaves)
	focus := p.focus(spreadForest, rewardLimit, func(x float64) float64 { return x * x * x })

	// Classify the draws for the explanation. Where the spread is low, the model nearly always succeeds or fails.
	rates := p.predictions(successForest)
	predicted := p.predictions(spreadForest)
	threshold := slices.Max(predicted) / 3
	states := lists.Tabulate(len(rates), func(i int) string {
		switch {
		case predicted[i] >= threshold:
			return learning
		case rates[i] > 0.7:
			return done
		default:
			return cannotLearn
		}
	})
	return focus, p.describe(focus, states)
}
