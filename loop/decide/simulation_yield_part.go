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
	samplers      [][]*space.ComponentSampler // by fold

	weight, failed, squares float64   // Σw, Σw of failures, Σw² over rows and groups
	groups                  []float64 // Σw by group
	// variance is the variance of the rate, and groupInfluence each group's influence on the rate.
	variance       float64
	groupInfluence []float64
}

// yieldParts lists the slices of the mixtures of all folds; a mixture may be nil. Shares are averaged over
// the folds. groups is the number of row groups.
func yieldParts(mixtures []*space.Sampler, groups int) []yieldPart {
	var out []yieldPart
	n := float64(lists.Count(mixtures, func(s *space.Sampler) bool { return s != nil }))
	for fold, s := range mixtures {
		if s == nil {
			continue
		}

		for _, i := range space.TrainingIndices(s) {
			p := &space.ComponentSamplers(s)[i]
			c := p.Component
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

			out[at].share += float64(c.Share) / space.Whole / n
			out[at].samplers[fold] = append(out[at].samplers[fold], p)
		}
	}

	return out
}

// rowWeight is the weight q_k/p of a row of the line. It is 0 if the mixture of its fold
// lacks the slice.
func (k *yieldPart) rowWeight(l *yieldLine) float64 {
	q := space.Density{}
	share := 0.0
	for _, p := range k.samplers[l.fold] {
		share += float64(p.Component.Share) / space.Whole
		q = q.Add(p.Density(l.codes).Scale(float64(p.Component.Share) / space.Whole))
	}
	q.Scaled = statistics.Ratio(q.Scaled, share)
	return q.Div(l.density)
}

func (k *yieldPart) rate() float64 { return statistics.Ratio(k.failed, k.weight) }

func (k *yieldPart) effective() float64 { return statistics.Ratio(k.weight*k.weight, k.squares) }

// add counts a line with a weight.
func (k *yieldPart) add(l *yieldLine, w float64) {
	k.weight += l.n * w
	k.failed += l.k * w
	if l.group < 0 {
		k.squares += l.n * w * w
	} else {
		k.groups[l.group] += l.n * w
	}
}

// influence returns the jackknife estimate of how much a row with weight w and residual e changes the rate,
// using the weight that remains without the row or its group.
func (k *yieldPart) influence(l *yieldLine, w, e float64) float64 {
	removed := w
	if l.group >= 0 {
		removed = k.groups[l.group]
	}
	return statistics.Ratio(w*e, max(k.weight-removed, k.weight/2))
}

// addGroupSquares adds the squared weights of the groups.
func (k *yieldPart) addGroupSquares() {
	for _, w := range k.groups {
		k.squares += w * w
	}
}
