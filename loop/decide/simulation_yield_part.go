package decide

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
	"hone/loop/statistics"
)

// yieldPart is one slice of a mixture, recombined if quota_by split it. It accumulates the sums from which its yield,
// the failure rate of its samples, is estimated. A row's weight w is the part's density q_k at the row's scenario,
// divided by the density p that the rows were drawn from (see OffPolicy).
type yieldPart struct {
	slice space.Slice
	over  space.Over
	// cover marks the coverage part, and replay the part that replays failures.
	cover, replay bool
	share         float64
	// samplers holds the part's components in each fold. Cross-validation decides one mixture without each fold of the
	// rows, and evaluates it on that fold.
	samplers [][]*space.ComponentSampler

	weight, failed, squares float64   // Σw, Σw of failures, Σw² over rows and groups
	groups                  []float64 // Σw by group
	// variance is the variance of the rate, and groupInfluence the sum of the influences of each group's rows.
	variance       float64
	groupInfluence []float64
}

// yieldParts lists the slices of the mixtures of all folds; a mixture may be nil. Shares are averaged over
// the folds. groups is the number of row groups.
func yieldParts(mixtures []*space.Sampler, groups int) []yieldPart {
	var out []yieldPart
	numMixtures := float64(lists.Count(mixtures, func(mixture *space.Sampler) bool { return mixture != nil }))
	for fold, mixture := range mixtures {
		if mixture == nil {
			continue
		}

		for _, i := range space.TrainingIndices(mixture) {
			sampler := &space.ComponentSamplers(mixture)[i]
			c := sampler.Component
			cover := len(c.Cover) > 0 && !c.Replay
			at := slices.IndexFunc(out, func(k yieldPart) bool {
				return k.over == c.Over && k.cover == cover && k.replay == c.Replay && k.slice.Equal(c.Slice)
			})
			if at < 0 {
				at = len(out)
				out = append(out, yieldPart{
					slice:          c.Slice,
					over:           c.Over,
					cover:          cover,
					replay:         c.Replay,
					samplers:       make([][]*space.ComponentSampler, len(mixtures)),
					groups:         make([]float64, groups),
					groupInfluence: make([]float64, groups),
				})
			}

			out[at].share += float64(c.Share) / space.Whole / numMixtures
			out[at].samplers[fold] = append(out[at].samplers[fold], sampler)
		}
	}

	return out
}

// rowWeight is the weight q_k/p of a row of the line. It is 0 if the mixture of its fold
// lacks the slice.
func (k *yieldPart) rowWeight(line *yieldLine) float64 {
	// The part's density is the mean of its components' densities, weighted by their shares.
	density := space.Density{}
	share := 0.0
	for _, sampler := range k.samplers[line.fold] {
		share += float64(sampler.Component.Share) / space.Whole
		density = density.Add(sampler.Density(line.codes).Scale(float64(sampler.Component.Share) / space.Whole))
	}
	density.Scaled = statistics.Ratio(density.Scaled, share)
	return density.Div(line.density)
}

// rate returns the weighted failure rate.
func (k *yieldPart) rate() float64 { return statistics.Ratio(k.failed, k.weight) }

// effective returns the effective sample size, (Σw)²/Σw².
func (k *yieldPart) effective() float64 { return statistics.Ratio(k.weight*k.weight, k.squares) }

// add counts a line whose rows each have the given weight. A group's rows are correlated, so their weights are summed
// here and squared together by addGroupSquares.
func (k *yieldPart) add(line *yieldLine, weight float64) {
	k.weight += line.n * weight
	k.failed += line.k * weight
	if line.group < 0 {
		k.squares += line.n * weight * weight
	} else {
		k.groups[line.group] += line.n * weight
	}
}

// influence returns the jackknife estimate of how much a row with weight w and the given residual changes the rate,
// using the weight that remains without the row or its group. At least half of the weight is taken to remain, so that
// one dominant row or group cannot bring the divisor near zero.
func (k *yieldPart) influence(line *yieldLine, w, residual float64) float64 {
	removed := w
	if line.group >= 0 {
		removed = k.groups[line.group]
	}
	return statistics.Ratio(w*residual, max(k.weight-removed, k.weight/2))
}

// addGroupSquares completes k.squares with the squared weights of the groups. Call it once, after the last add.
func (k *yieldPart) addGroupSquares() {
	for _, w := range k.groups {
		k.squares += w * w
	}
}
