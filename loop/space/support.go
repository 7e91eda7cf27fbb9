package space

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/sample"
)

// supportDraws is the number of uniform scenarios in which BaseWithinTarget looks for one that the target lacks.
const supportDraws = 10_000

// BaseWithinTarget is like [BaseMarginals], but divides the floor among the levels that have a positive share, so that
// no scenario is drawn that never occurs in deployment.
//
// A share of 0 need not exclude any scenario: a constraint may forbid the level anyway, and a joint table may list
// every combination. Such a space gets the result of BaseMarginals.
func BaseWithinTarget(s *Space, floor float64) []Marginal {
	base := BaseMarginals(s, floor)
	target := TargetMarginals(s)
	restricted := slices.Clone(base)
	hasZeroShare := false

	for node := range target {
		levels := len(s.Classes)
		if node < len(s.Factors) {
			if s.Factors[node].Pin != nil {
				continue
			}
			levels = len(s.Factors[node].Levels)
		}

		restricted[node] = target[node].mapRows(levels, func(_ int, row Marginal) Marginal {
			shares := lists.Tabulate(levels, func(l int) float64 { return LevelShare(row, l) })
			hasZeroShare = hasZeroShare || slices.Contains(shares, 0)
			return mixUniformOverPositive(shares, floor)
		})
	}

	if floor == 0 || !hasZeroShare || targetHasEveryScenario(s, target) {
		return base
	}
	return restricted
}

// mixUniformOverPositive is mixUniform for the positive shares alone.
func mixUniformOverPositive(shares []float64, floor float64) Marginal {
	positive := lists.Count(shares, func(share float64) bool { return share > 0 })
	return Quantise(lists.Map(shares, func(share float64) float64 {
		if share == 0 {
			return 0
		}
		return float64((1-floor)*share) + floor/float64(positive) // the conversion prevents a fused multiply-add
	}))
}

// targetHasEveryScenario reports whether the target gives a positive probability to each of supportDraws fixed, uniform
// draws from the allowed scenarios. It may miss a rarer gap, whose samples then get a negligible importance weight.
func targetHasEveryScenario(s *Space, target []Marginal) bool {
	// A sticky factor would repeat its value, and leave few distinct draws.
	independent := *s
	independent.Factors = slices.Clone(s.Factors)
	for f := range independent.Factors {
		independent.Factors[f].Sticky = 0
	}

	uniform := Component{Domain: sample.Train, Over: OverBase, Share: Whole, Quota: supportDraws}
	round := Round{Number: 1, Base: BaseMarginals(s, 1), Target: target, Components: []Component{uniform}}
	sampler, err := NewSampler(&independent, &round)
	if err != nil { // the constraints reject almost every uniform draw
		return false
	}

	for index := range uint64(supportDraws) {
		scenario, err := sampler.Scenario(sample.Train, 0, index)
		if err != nil || sampler.target.Density(scenario.Codes).Scaled == 0 {
			return false
		}
	}
	return true
}
