package outcomemodel

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/internal/display"
	"hone/loop/roundnote"
	"hone/loop/space"
)

const (
	// minFailures is the fewest failures that can steer.
	minFailures = 5
	// maxFailureFactors is the number of factors that the model of failures uses.
	maxFailureFactors = 12
	// failureLeaves is the number of leaves per tree. failureLimit caps a scenario's odds, as a multiple of the mean.
	failureLeaves = 24
	failureLimit  = 8
	// correctionWeight multiplies the forest's effects, which averaging and the ridge penalty have shrunk.
	correctionWeight = 1.5
	// failureRanges is the length of [space.Focus.Keep]. A sum of trees uses only a small part of the scores.
	failureRanges = 2048
	// minNoiseShare is the smallest share of the space that counts as noisy. The hardest corner of a learnable task
	// also keeps failing, and failureLimit bounds what so small a region can take.
	minNoiseShare = 0.04
	// A region is noisy if its failure rate exceeds noiseRate, and noiseRemainder times that of the oldest version.
	noiseRate      = 0.3
	noiseRemainder = 0.7
)

// Failures decides which scenarios to generate in order to fail less often. A row's Value is 1 for a failure, and
// otherwise 0, or a mean of those. It returns the focus, or nil and a note that says why.
//
// It steers the factors in steered, and only if failures depend on those that are also in tested. A logistic regression
// finds the trend of the chance of failure, and a forest corrects it for interactions. bench/CURRICULA.md gives the
// reasons.
func Failures(p *Problem, steered, tested []int) (*space.Focus, []roundnote.Note) {
	failures := p.column(func(r Row) float64 { return r.Value })
	failed := lists.Count(failures, func(x float64) bool { return x > 0 })
	if failed < minFailures {
		return nil, []roundnote.Note{roundnote.UnseenRarelyFail.With(failed, len(failures), minFailures)}
	}

	factors := lists.Map(steered, p.newTrendFactor)
	testedFactors := lists.Filter(factors, func(f *trendFactor) bool { return slices.Contains(tested, f.index) })
	if !p.hasTrend(testedFactors, failures) {
		return nil, []roundnote.Note{roundnote.UnseenUnrelated.With(failed, len(failures))}
	}
	factors = p.strongest(factors, failures, maxFailureFactors)
	p.factors = lists.Map(factors, func(f *trendFactor) int { return f.index })

	failures, notes := p.withoutNoise(failures)
	if len(notes) > 0 && !p.hasTrend(testedFactors, failures) {
		return nil, notes
	}

	// The odds are the square of the chance, because at least half of a round is not steered by default.
	model, offset := p.fitLogOdds(factors, failures)
	odds := func(prediction float64) float64 {
		chance := sigmoid(prediction + offset)
		return chance * chance
	}
	return p.focusInRanges(model, failureRanges, failureLimit, odds), notes
}

// FailsBy reports whether the rows' failures depend on one factor.
func (p *Problem) FailsBy(factor int) bool {
	return p.hasTrend([]*trendFactor{p.newTrendFactor(factor)}, p.column(func(r Row) float64 { return r.Value }))
}

// effectTree is a tree whose leaves add to the log odds of failure. effects has an element for each node.
type effectTree struct {
	space.FocusTree
	effects []float64
}

// fitLogOdds returns a forest whose prediction, plus the offset, is the log odds of failure.
func (p *Problem) fitLogOdds(factors []*trendFactor, failures []float64) (model *forest, offset float64) {
	offset, logOdds := p.fitTrend(factors, failures)
	terms := append(lists.Map(factors, (*trendFactor).tree), p.corrections(failures, logOdds)...)

	// Shift each tree's effects to start at 0, and scale all alike, so that the widest range fills the scores.
	widest := 1.0
	for _, tree := range terms {
		widest = max(widest, slices.Max(tree.effects)-slices.Min(tree.effects))
	}
	unit := widest / (space.FocusScores - 1)
	model = &forest{space: p.Space, unit: unit * float64(len(terms))} // a score is the trees' mean
	for _, tree := range terms {
		lowest := slices.Min(tree.effects)
		offset += lowest
		for node, child := range tree.Child {
			if child == 0 {
				tree.Value[node] = uint32((tree.effects[node] - lowest) / unit)
			}
		}
		model.Trees = append(model.Trees, tree.FocusTree)
	}
	return model, offset
}

// corrections fits a forest to the residuals of the rows' log odds. As in gradient boosting, a leaf's effect is a step
// of Newton's method.
func (p *Problem) corrections(failures, logOdds []float64) []effectTree {
	// The targets of a forest must not be negative.
	residuals := lists.Tabulate(len(failures), func(i int) float64 { return 1 + failures[i] - sigmoid(logOdds[i]) })
	gradients, curvatures := p.derivatives(failures, logOdds)

	return lists.Map(p.fit(residuals, failureLeaves).Trees, func(tree space.FocusTree) effectTree {
		effects := make([]float64, len(tree.Child))
		leafCurvatures := space.Ones(len(tree.Child)) // a ridge penalty
		for i, row := range p.Rows {
			node := tree.Leaf(p.Space, row.Features)
			effects[node] += gradients[i]
			leafCurvatures[node] += curvatures[i]
		}
		for node := range effects {
			effects[node] *= correctionWeight / trees / leafCurvatures[node]
		}
		return effectTree{tree, effects}
	})
}

// withoutNoise gives the rows of noisy regions the failure rate of the others, and describes those regions in a note.
func (p *Problem) withoutNoise(failures []float64) ([]float64, []roundnote.Note) {
	// A noisy region that a tree divides has too few rows in each part, so the best single split is tested too.
	fine := p.noise(failures, stallLeaves)
	coarse := p.noise(failures, 2)
	noise := func(features []uint32) float64 { return max(fine(features), coarse(features)) }
	member := lists.Map(p.Draws, func(x space.Scenario) float64 { return math.Round(noise(space.Features(p.Space, x))) })
	if average(member) < minNoiseShare {
		return failures, nil
	}

	noises := p.column(func(r Row) float64 { return noise(r.Features) })
	var others mean
	for i, failure := range failures {
		others.add(failure, 1-noises[i]+1e-9)
	}
	learnable := lists.Tabulate(len(failures), func(i int) float64 {
		return failures[i] + noises[i]*(others.value()-failures[i])
	})
	return learnable, []roundnote.Note{roundnote.UnseenStalled.With(display.Percent(average(member)), p.where(member))}
}

// noise returns a function that says, from 0 to 1, whether a scenario lies in a region that keeps failing often.
// [Problem.stalled] would need far more outcomes, because these are binary. The regions are the leaves of small trees,
// and the votes of half of the trees suffice.
func (p *Problem) noise(failures []float64, leaves int) func(features []uint32) float64 {
	oldest := p.Rows[len(p.Rows)-1].Age
	if oldest-p.Rows[0].Age < 2 { // no model has had two rounds to improve
		return func([]uint32) float64 { return 0 }
	}

	thorough := *p
	thorough.candidates = maxCandidates
	regions := thorough.fit(failures, leaves)
	for _, tree := range regions.Trees {
		var overall mean
		var before, after [2 * stallLeaves]mean // by node
		for i, row := range p.Rows {
			node := tree.Leaf(p.Space, row.Features)
			if row.Age == oldest {
				before[node].add(failures[i], row.Weight)
			} else {
				after[node].add(failures[i], row.Weight*row.Discount)
				overall.add(failures[i], row.Weight*row.Discount)
			}
		}

		for node, child := range tree.Child {
			failsOften := after[node].n >= minStallRows && after[node].value() > max(noiseRate, overall.value())
			if failsOften && after[node].value() > noiseRemainder*before[node].value() {
				tree.Value[node] = space.FocusScores
			} else if child == 0 {
				tree.Value[node] = 0
			}
		}
	}

	regions.unit = 2.0 / space.FocusScores
	return func(features []uint32) float64 { return min(1, regions.predict(features)) }
}
