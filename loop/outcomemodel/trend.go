package outcomemodel

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

// This file finds the trend of failures across the factors, by additive logistic regression. With a few dozen failures,
// it finds small effects of many factors that a forest misses.

const (
	// trendSteps is the number of ranges into which a numeric factor is divided, and an ordinal one at most.
	trendSteps = 24
	// trendLevels is the number of a categorical factor's levels that keep an effect: those with the largest.
	trendLevels = 64
	// ridge is the penalty on the square of a coefficient, and sweeps the number of passes over the coefficients.
	ridge  = 2
	sweeps = 12
	// shuffles is the number of permutations in the test for a trend. At most maxExceeding of them may show as strong a
	// trend as the outcomes, so unrelated failures pass the test in 3 % of the rounds.
	shuffles     = 199
	maxExceeding = 5
)

// trendFactor is one factor of the regression. Its features are divided into cells: levels, or ranges.
type trendFactor struct {
	index int
	kind  space.Kind
	// thresholds has the greatest feature of each cell. One more cell follows, for absent and unknown values.
	thresholds []uint32
	// cells has the cell of each row.
	cells []int
	terms []trendTerm
	// effects has each cell's contribution to the log odds of failure.
	effects []float64
}

// trendTerm is a regressor. It has the given values in the cells from first on, and is 0 in all others.
type trendTerm struct {
	first       int
	values      []float64
	coefficient float64
}

// newTrendFactor gives a categorical factor a term for each level, and an ordered one a linear and a quadratic term.
func (p *Problem) newTrendFactor(index int) *trendFactor {
	factor := &p.Space.Factors[index]
	f := &trendFactor{index: index, kind: factor.Kind}
	levels := len(factor.Levels)
	if f.kind == space.Categorical {
		for level := range levels {
			f.thresholds = append(f.thresholds, uint32(level<<8|128)) // as in space.Features
			f.terms = append(f.terms, trendTerm{first: level, values: []float64{1}})
		}
	} else {
		steps := trendSteps
		if f.kind == space.Ordinal {
			steps = min(steps, levels)
		}
		f.thresholds = lists.Tabulate(steps, func(i int) uint32 { return uint32((i+1)*(levels<<8)/steps - 1) })
		linear := lists.Tabulate(steps, func(i int) float64 { return float64(2*i+1)/float64(steps) - 1 })
		quadratic := lists.Map(linear, func(x float64) float64 { return 2*x*x - 2.0/3 })
		f.terms = []trendTerm{{values: linear}, {values: quadratic}}
	}

	f.effects = make([]float64, len(f.thresholds)+1)
	f.cells = lists.Map(p.Rows, func(r Row) int {
		cell, _ := slices.BinarySearch(f.thresholds, r.Features[index])
		return cell
	})
	return f
}

// sums adds up a value of the rows by cell.
func (f *trendFactor) sums(values []float64) []float64 {
	sums := make([]float64, len(f.effects))
	for row, cell := range f.cells {
		sums[cell] += values[row]
	}
	return sums
}

// moments returns the sums of the term and of its square over the cells, each of which has a weight.
func (t *trendTerm) moments(weights []float64) (sum, squares float64) {
	for i, value := range t.values {
		sum += weights[t.first+i] * value
		squares += weights[t.first+i] * value * value
	}
	return sum, squares
}

// association measures how clearly standardised residuals depend on the factor. Each term adds a softplus of its squared
// z-score, so that one strong effect counts among many absent ones, and several weak effects add up.
func (f *trendFactor) association(residuals, rowsByCell []float64) (total float64) {
	sums := f.sums(residuals)
	for _, term := range f.terms {
		score, _ := term.moments(sums)
		sum, squares := term.moments(rowsByCell)
		variance := squares - sum*sum/float64(len(residuals)) + 1 // the 1 discounts levels with few rows
		x := 0.4*score*score/variance - 2
		total += max(x, 0) + math.Log1p(math.Exp(-math.Abs(x))) - 0.2 // about 0 without an effect
	}
	return total
}

// versions divides a column into the parts of the model versions, which share its memory.
func (p *Problem) versions(column []float64) (parts [][]float64) {
	start := 0
	for end := 1; end <= len(column); end++ {
		if end == len(column) || p.Rows[end].Age != p.Rows[start].Age {
			parts = append(parts, column[start:end])
			start = end
		}
	}
	return parts
}

// standardised returns the rows' differences from their model version's mean, scaled to a variance of 1.
func (p *Problem) standardised(failures []float64) []float64 {
	residuals := slices.Clone(failures)
	for _, version := range p.versions(residuals) {
		rate := average(version)
		for i := range version {
			version[i] -= rate
		}
	}

	variance := average(lists.Map(residuals, func(x float64) float64 { return x * x }))
	return lists.Map(residuals, func(x float64) float64 { return x / math.Sqrt(variance+1e-12) })
}

// hasTrend reports whether failures depend on the factors, by a permutation test within each model version.
func (p *Problem) hasTrend(factors []*trendFactor, failures []float64) bool {
	residuals := p.standardised(failures)
	rowsByCell := lists.Map(factors, func(f *trendFactor) []float64 { return f.sums(space.Ones(len(failures))) })
	statistic := func() (total float64) {
		for i, f := range factors {
			total += f.association(residuals, rowsByCell[i])
		}
		return total
	}

	observed := statistic() - 1e-9 // ties count, whatever their rounding
	exceeding := 0
	for i := 0; i < shuffles && exceeding <= maxExceeding; i++ {
		for _, version := range p.versions(residuals) {
			p.Random.Shuffle(len(version), func(a, b int) { version[a], version[b] = version[b], version[a] })
		}
		if statistic() >= observed {
			exceeding++
		}
	}
	return exceeding <= maxExceeding
}

// strongest returns up to n factors: those on which failures depend most clearly.
func (p *Problem) strongest(factors []*trendFactor, failures []float64, n int) []*trendFactor {
	residuals := p.standardised(failures)
	associations := map[*trendFactor]float64{}
	for _, f := range factors {
		associations[f] = f.association(residuals, f.sums(space.Ones(len(failures))))
	}

	sorted := slices.Clone(factors)
	lists.SortByDescending(sorted, func(f *trendFactor) float64 { return associations[f] })
	return lists.Head(sorted, n)
}

func sigmoid(x float64) float64 { return 1 / (1 + math.Exp(-x)) }

// derivatives returns each row's gradient and curvature of the discounted log likelihood, by its log odds.
func (p *Problem) derivatives(failures, logOdds []float64) (gradients, curvatures []float64) {
	gradients = make([]float64, len(failures))
	curvatures = make([]float64, len(failures))
	for i, row := range p.Rows {
		chance := sigmoid(logOdds[i])
		gradients[i] = row.Discount * (failures[i] - chance)
		curvatures[i] = row.Discount * chance * (1 - chance)
	}
	return gradients, curvatures
}

// newtonStep returns a step of Newton's method, bounded so that it cannot overshoot far.
func newtonStep(gradient, curvature float64) float64 { return max(-1, min(1, gradient/curvature)) }

// fitTrend sets the factors' effects by coordinate descent. It returns the intercept, and each row's log odds.
func (p *Problem) fitTrend(factors []*trendFactor, failures []float64) (intercept float64, logOdds []float64) {
	logOdds = make([]float64, len(failures))
	for range sweeps {
		for _, f := range factors {
			gradients, curvatures := p.derivatives(failures, logOdds)
			step := newtonStep(lists.Sum(gradients), lists.Sum(curvatures)+ridge)
			intercept += step
			for i := range gradients {
				gradients[i] -= step * curvatures[i]
			}

			changes := f.improve(f.sums(gradients), f.sums(curvatures))
			for i, cell := range f.cells {
				logOdds[i] += step + changes[cell]
			}
		}
	}
	return intercept, logOdds
}

// improve takes a step for each term, given the derivatives by cell, and returns the changes of the effects.
func (f *trendFactor) improve(gradients, curvatures []float64) []float64 {
	changes := make([]float64, len(f.effects))
	for i := range f.terms {
		term := &f.terms[i]
		gradient, _ := term.moments(gradients)
		_, curvature := term.moments(curvatures)
		step := newtonStep(gradient-ridge*term.coefficient, curvature+ridge)
		term.coefficient += step

		for j, value := range term.values {
			cell := term.first + j
			changes[cell] += step * value
			f.effects[cell] += step * value
			gradients[cell] -= step * value * curvatures[cell]
		}
	}
	return changes
}

// tree returns the factor's effects as a tree that tests for one cell after another.
func (f *trendFactor) tree() (t effectTree) {
	cells := lists.Indices(len(f.thresholds))
	if f.kind == space.Categorical {
		lists.SortByDescending(cells, func(cell int) float64 { return math.Abs(f.effects[cell]) })
		cells = lists.Head(cells, trendLevels)
	}

	add := func(child int, threshold uint32, effect float64) {
		t.Child = append(t.Child, uint16(child))
		t.Factor = append(t.Factor, uint16(f.index))
		t.Value = append(t.Value, threshold)
		t.effects = append(t.effects, effect)
	}
	for _, cell := range cells {
		add(len(t.Child)+1, f.thresholds[cell], 0)
		add(0, 0, f.effects[cell])
	}
	add(0, 0, 0)
	return t
}
