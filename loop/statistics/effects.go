package statistics

import (
	"cmp"
	"math"
	"slices"

	"hone/internal/lists"
)

// This file is a regression of ranks on categorical predictors. Ranks makes scores comparable whatever their scale, a
// Term groups the rows into cells (such as the levels of a factor), and Effects estimates how much each cell raises or
// lowers the rank.

// Ranks replaces values with their percentiles, standardised to mean 0 and variance 1 under a uniform
// distribution. Ties share their mean rank. If all values are equal, it changes nothing and returns false.
func Ranks(values []float64) bool {
	order := lists.Indices(len(values))
	slices.SortFunc(order, func(i, j int) int { return cmp.Compare(values[i], values[j]) })
	n := len(order)
	if n == 0 || values[order[0]] == values[order[n-1]] {
		return false
	}

	// order[from:to] is a run of equal values. Its mean percentile is the middle of that range, divided by n.
	for from, to := 0, 0; from < n; from = to {
		for to < n && values[order[to]] == values[order[from]] {
			to++
		}
		for _, i := range order[from:to] {
			values[i] = (float64(from+to)/float64(2*n) - .5) * rankScale
		}
	}
	return true
}

// Percentile converts a value produced by Ranks back to a percentile between 0 and 1.
func Percentile(rank float64) float64 { return rank/rankScale + .5 }

// rankScale is the inverse of the standard deviation of a uniform distribution on [0, 1].
var rankScale = math.Sqrt(12)

// Term is a categorical predictor: it assigns each row to one of Cells cells, or to none
// (-1).
type Term struct {
	Cell  []int32
	Cells int
}

// cellSums holds the count, sum and sum of squares of the values in each cell of a term.
type cellSums struct{ n, sum, squares []float64 }

func (t *Term) sums(values []float64) cellSums {
	s := cellSums{
		n:       make([]float64, t.Cells),
		sum:     make([]float64, t.Cells),
		squares: make([]float64, t.Cells),
	}
	for i, c := range t.Cell {
		if c >= 0 {
			s.n[c]++
			s.sum[c] += values[i]
			s.squares[c] += values[i] * values[i]
		}
	}
	return s
}

// Means returns the mean of the values in each cell, or 0 for an empty cell.
func (t *Term) Means(values []float64) []float64 {
	s := t.sums(values)
	for c := range s.sum {
		s.sum[c] = Ratio(s.sum[c], s.n[c])
	}
	return s.sum
}

// Predictive returns the covariance, summed over rows, between a value and the mean of the other values in
// its cell, shrunk towards 0. It is a leave-one-out measure, so a term with one cell per row scores 0.
func (t *Term) Predictive(values []float64) (total float64) {
	const shrinkage = 10 // pseudo-rows with value 0
	s := t.sums(values)
	for c, sum := range s.sum {
		// The square of a sum, less the squares, is the sum of each value times each other value.
		total += (sum*sum - s.squares[c]) / (s.n[c] + shrinkage)
	}
	return total
}

// Variances runs a one-way analysis of variance. It returns the variance of the cells' true means, the
// standard error of that estimate under the null hypothesis, and the within-cell variance. All are 0 if there
// are too few rows to separate the two variances.
func (t *Term) Variances(values []float64) (between, standardError, within float64) {
	s := t.sums(values)

	// explained is Σ sum²/n over the cells that have rows, and squaredSizes is Σ n².
	var rows, cells, sum, squares, explained, squaredSizes float64
	for c, n := range s.n {
		if n > 0 {
			rows += n
			cells++
			sum += s.sum[c]
			squares += s.squares[c]
			explained += s.sum[c] * s.sum[c] / n
			squaredSizes += n * n
		}
	}

	if cells < 2 || rows <= cells {
		return 0, 0, 0
	}

	within = max(0, squares-explained) / (rows - cells)

	// The usual estimate for cells of unequal size: (mean square between - mean square within) / adjusted cell size.
	meanCellSize := (rows - squaredSizes/rows) / (cells - 1)
	between = ((explained-sum*sum/rows)/(cells-1) - within) / meanCellSize
	standardError = within * math.Sqrt(2/(cells-1)+2/(rows-cells)) / meanCellSize
	return between, standardError, within
}

// Effects fits values as a sum of one effect per term, by backfitting. It is ridge
// regression with a penalty for each term, estimated from the data (empirical Bayes): a
// term whose cells differ by less than a standard error gets no effect. Earlier terms
// are fitted first, so list main effects before interactions. explained is the variance
// of the fit.
func Effects(terms []Term, values []float64) (effects [][]float64, explained float64) {
	const sweeps = 6     // how often each term is refitted to what the others leave
	const minPenalty = 3 // a penalty is a number of pseudo-rows with value 0 in each cell
	residuals := slices.Clone(values)
	effects = lists.Map(terms, func(t Term) []float64 { return make([]float64, t.Cells) })

	// add with sign 1 returns a term's effects to the residuals, to refit it. With sign -1 it subtracts them.
	add := func(t int, sign float64) {
		for i, c := range terms[t].Cell {
			if c >= 0 {
				residuals[i] += sign * effects[t][c]
			}
		}
	}

	for range sweeps {
		for t := range terms {
			add(t, 1)
			clear(effects[t])
			between, standardError, within := terms[t].Variances(residuals)
			if between <= standardError { // the effects stay 0, so there is nothing to subtract
				continue
			}

			s := terms[t].sums(residuals)
			penalty := max(minPenalty, within/between)
			for c := range effects[t] {
				effects[t][c] = s.sum[c] / (s.n[c] + penalty)
			}
			add(t, -1)
		}
	}

	for i, r := range residuals {
		explained += (values[i] - r) * (values[i] - r) / float64(len(values))
	}
	return effects, explained
}
