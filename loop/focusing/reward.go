package focusing

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

const (
	rewardLeaves = 48
	rewardLimit  = 20
)

// Reward focuses on the problems whose rollouts disagree, since only those give a policy gradient. It weights their
// spread by the reward that is still missing: a rare success teaches more than a rare failure, and the model will have
// improved when it gets the problems. bench/CURRICULA.md compares the alternatives.
func Reward(p *Problem) (*space.Focus, []string) {
	// Scale the rewards to lie between 0 and 1.
	low := slices.Min(p.column(func(r Row) float64 { return r.Value - max(0, r.Spread)/4 }))
	high := slices.Max(p.column(func(r Row) float64 { return r.Value + max(0, r.Spread)/4 }))
	if low == high {
		return nil, []string{
			"All rewards are equal, so nothing is steered: check the verifier, or widen the range of difficulty.",
		}
	}
	rewards := p.column(func(r Row) float64 { return (r.Value - low) / (high - low) })
	success := p.fit(rewards, rewardLeaves)

	// If no rollouts are known to disagree, neighbouring problems stand in for further rollouts.
	disagree := slices.ContainsFunc(p.Rows, func(r Row) bool { return r.Spread > 0 })
	spreads := p.column(func(r Row) float64 {
		if r.Spread >= 0 && disagree {
			missing := (high - r.Value) / (high - low)
			return r.Spread / (high - low) * max(missing, 1e-6)
		}
		rate := success.predict(r.Features)
		return 2 * max(rate*(1-rate)*(1-rate), 1e-6)
	})

	stalled := p.stalled(spreads, rewards, stallLeaves)
	for i, row := range p.Rows {
		spreads[i] *= 1 - float64(0.75*stalled(row.Features))
	}
	spread := p.fit(spreads, rewardLeaves)
	focus := p.focus(spread, rewardLimit, func(x float64) float64 { return x * x * x })

	rates := p.predictions(success)
	predicted := p.predictions(spread)
	threshold := slices.Max(predicted) / 3
	return focus, p.describe(focus, lists.Tabulate(len(rates), func(i int) string {
		switch {
		case predicted[i] >= threshold:
			return learning
		case rates[i] > 0.7:
			return done
		default:
			return cannotLearn
		}
	}))
}
