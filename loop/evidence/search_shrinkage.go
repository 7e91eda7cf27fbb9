package evidence

import (
	"math"
	"math/bits"

	"hone/loop/space"
	"hone/loop/statistics"
)

// This file fits the prior for empirical Bayes shrinkage to a histogram of all counted cells, and ranks cells by it.
// A cell holds the rows and failures of one slice. Shrinkage pulls the failure rate of a small slice towards the
// overall rate, so that a slice does not rank first by luck alone.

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

	// The highest bit selects the doubling, and the next three bits the bucket within it.
	octave := bits.Len64(n) - 1
	return 16 + 8*(octave-4) + int((n>>(octave-3))&7)
}

// binCells bins the counted cells that have the minimum support by their effective rows and failures.
func (sc *SliceCounts) binCells() []statistics.Cells {
	cells := 0
	for order := range sc.Settings.Order {
		for _, table := range sc.tablesOfOrder(order + 1) {
			cells += len(table.keys)
		}
	}

	step := 1 + cells/fittedCells
	numBuckets := logBucket(sc.rows) + 1
	bins := make([]statistics.Cells, numBuckets*numBuckets)

	// Visit every step-th cell, continuing across tables. Each stands for step cells.
	at := 0
	for order := range sc.Settings.Order {
		for _, table := range sc.tablesOfOrder(order + 1) {
			for ; at < len(table.keys); at += step {
				c := sc.cell(table, at)
				if c.Effective < sc.Settings.MinimumSupport {
					continue
				}

				// Dividing by the design effect gives the equivalent numbers of independent rows and failures.
				n := c.N / c.designBeforeTest
				k := c.K / c.designBeforeTest
				rowBucket := min(numBuckets-1, logBucket(n))
				failureBucket := min(numBuckets-1, logBucket(k))
				bin := &bins[rowBucket*numBuckets+failureBucket]
				bin.Count += float64(step)
				bin.N += n * float64(step)
				bin.K += k * float64(step)
			}
			at -= len(table.keys)
		}
	}

	// Represent each bin by the mean of its cells.
	nonEmpty := bins[:0]
	for _, bin := range bins {
		if bin.Count > 0 {
			nonEmpty = append(nonEmpty, statistics.Cells{Count: bin.Count, N: bin.N / bin.Count, K: bin.K / bin.Count})
		}
	}
	return nonEmpty
}

// fitPrior fits the prior of failure rates to the remaining rows, whose overall rate is given. found counts the slices
// found so far, and last is the previous fit, or nil.
func (sc *SliceCounts) fitPrior(rate float64, found int, last *statistics.Prior) *statistics.Prior {
	return statistics.FitPrior(sc.binCells(), rate, found, last)
}

// best returns the significant cell with the highest z-score. Given a prior, it returns the cell whose
// posterior mean is the most posterior standard deviations above the overall rate.
func (sc *SliceCounts) best(significant []Cell, prior *statistics.Prior) Cell {
	score := func(c *Cell) float64 { return c.Z }
	if prior != nil {
		score = func(c *Cell) float64 {
			mean, variance := prior.Expect(c.K/c.designAfterTest, c.N/c.designAfterTest)
			return (mean - prior.Rate) / math.Sqrt(variance)
		}
	}

	best := -1
	bestScore := 0.
	for i := range significant {
		c := &significant[i]
		s := score(c)
		winsTie := best >= 0 && s == bestScore && space.CompareSlices(c.Slice, significant[best].Slice) < 0
		if best < 0 || s > bestScore || winsTie {
			best = i
			bestScore = s
		}
	}
	return significant[best]
}
