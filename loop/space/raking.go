package space

import "hone/internal/lists"

const (
	rakingPasses = 3
	// maxRakedWeight bounds the weight of a sample, whose mean is about 1.
	maxRakedWeight = 10
)

// Raking weights samples so that each factor has wanted shares, as far as bounded weights can (Deming and Stephan
// 1940). It lists the steps of the fit, so that it also weights samples to which it was not fitted.
type Raking []rakingStep

// rakingStep multiplies each weight by the scale of the sample's level of one factor, and then bounds it.
type rakingStep struct {
	factor int
	scales []float64
	// otherScale applies where the factor is absent or unknown.
	otherScale float64
}

func (r *rakingStep) apply(weight float64, codes []Code) float64 {
	scale := r.otherScale
	if code := codes[r.factor]; code.IsLevel() {
		scale = r.scales[code]
	}
	return min(maxRakedWeight, weight*scale)
}

// Rake fits weights to the scenarios of samples. shares is indexed by factor and level.
func Rake(samples [][]Code, shares [][]float64) (raking Raking) {
	weights := Ones(len(samples))
	for range rakingPasses {
		for factor := range shares {
			step, ok := newRakingStep(samples, weights, factor, shares[factor])
			if !ok {
				continue
			}
			for i, codes := range samples {
				weights[i] = step.apply(weights[i], codes)
			}
			raking = append(raking, step)
		}
	}
	return raking
}

// newRakingStep redistributes the weight of the samples that have a level of the factor, among the levels that have
// samples. It also restores the mean weight of 1. ok is false if no sample has a wanted level.
func newRakingStep(samples [][]Code, weights []float64, factor int, shares []float64) (step rakingStep, ok bool) {
	masses := make([]float64, len(shares))
	for i, codes := range samples {
		if code := codes[factor]; code.IsLevel() {
			masses[code] += weights[i]
		}
	}

	reachable := 0.0
	for l, share := range shares {
		if masses[l] > 0 {
			reachable += share
		}
	}
	if reachable == 0 {
		return step, false
	}

	step = rakingStep{factor: factor, otherScale: float64(len(samples)) / lists.Sum(weights)}
	total := step.otherScale * lists.Sum(masses)
	for l, share := range shares {
		wanted := total * share / reachable
		switch {
		case masses[l] > 0:
			step.scales = append(step.scales, wanted/masses[l])
		case share > 0: // the level is too rare to be among these samples
			step.scales = append(step.scales, max(step.otherScale, wanted))
		default:
			step.scales = append(step.scales, 0)
		}
	}
	return step, true
}

// Weight returns the weight of a sample.
func (r Raking) Weight(codes []Code) float64 {
	weight := 1.0
	for i := range r {
		weight = r[i].apply(weight, codes)
	}
	return weight
}

// FlooredShares returns the [LevelShares] of a round's target, with the floor divided among the levels that occur.
func FlooredShares(s *Space, r *Round, floor float64) ([][]float64, error) {
	floored := lists.Tabulate(len(r.Target), func(node int) Marginal {
		levels := NumLevels(s, node)
		return r.Target[node].mapRows(levels, func(_ int, row Marginal) Marginal {
			shares := lists.Tabulate(levels, func(l int) float64 { return LevelShare(row, l) })
			return mixUniformOverPositive(shares, floor)
		})
	})
	return LevelShares(s, floored)
}
