package statistics

import (
	"cmp"
	"math"
	"slices"

	"hone/internal/lists"
)

// This file is a regression of ranks on categorical predictors. Ranks makes scores comparable whatever their scale, a
// Term groups the rows into cells (such as the levels of a factor), and measures how much the cells' ranks differ.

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
