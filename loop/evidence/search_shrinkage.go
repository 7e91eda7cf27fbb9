package evidence

import (
	"math"
	"math/bits"

	"hone/loop/space"
	"hone/loop/statistics"
)

// This file fits the prior for empirical Bayes shrinkage to a histogram of all counted cells, and ranks cells by it.

// fittedCells is the approximate maximum number of cells that a prior is fitted to. Larger sets are
// subsampled at a fixed stride.
const fittedCells = 1 << 15

// logBucket maps a number to a logarithmic histogram bucket: one bucket per integer below 16, then eight per
// doubling.
func logBucket(x float64) int {
	n := uint64(max(0, x))
	if n < 16 {
		return int(n)
	}
	octave := bits.Len64(n) - 1
	return 16 + 8*(octave-4) + int(n>>(octave-3)&7)
}

// binCells bins the counted cells that have the minimum support by their effective rows and failures.
func (t *SliceCounts) binCells() []statistics.Cells {
	cells := 0
	for order := range t.Settings.Order {
		for _, table := range t.count(order + 1) {
			cells += len(table.keys)
		}
	}

	step := 1 + cells/fittedCells
	numBuckets := logBucket(t.rows) + 1
	bins := make([]statistics.Cells, numBuckets*numBuckets)

	// Visit every step-th cell, continuing across tables. Each stands for step cells.
	at := 0
	for order := range t.Settings.Order {
		for _, table := range t.count(order + 1) {
			for ; at < len(table.keys); at += step {
				c := t.cell(table, at)
				if c.Effective < t.Settings.MinimumSupport {
					continue
				}
				n := c.N / c.design
				k := c.K / c.design
				bin := &bins[min(numBuckets-1, logBucket(n))*numBuckets+min(numBuckets-1, logBucket(k))]
				bin.Count = bin.Count + float64(step)
				bin.N = bin.N + n*float64(step)
				bin.K = bin.K + k*float64(step)
			}
			at -= len(table.keys)
		}
	}

	nonEmpty := bins[:0]
	for _, bin := range bins {
		if bin.Count > 0 {
			nonEmpty = append(nonEmpty, statistics.Cells{Count: bin.Count, N: bin.N / bin.Count, K: bin.K / bin.Count})
		}
	}
	return nonEmpty
}

// fitPrior fits the prior of failure rates to the remaining rows.
func (t *SliceCounts) fitPrior(rate float64, found int, last *statistics.Prior) *statistics.Prior {
	return statistics.FitPrior(t.binCells(), rate, found, last)
}

// best returns the significant cell with the highest z-score. Given a prior, it returns the cell whose
// posterior mean is the most posterior standard deviations above the overall rate.
func (t *SliceCounts) best(significant []Cell, prior *statistics.Prior) Cell {
	score := func(c *Cell) float64 { return c.Z }
	if prior != nil {
		score = func(c *Cell) float64 {
			mean, variance := prior.Expect(c.K/c.adjustedDesign, c.N/c.adjustedDesign)
			return (mean - prior.Rate) / math.Sqrt(variance)
		}
	}

	best := -1
	bestScore := 0.
	for i := range significant {
		c := &significant[i]
		s := score(c)
		if best < 0 || s > bestScore || (s == bestScore && space.CompareSlices(c.Slice, significant[best].Slice) < 0) {
			best = i
			bestScore = s
		}
	}
	return significant[best]
}
