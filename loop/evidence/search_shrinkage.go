package evidence

import (
	"math"
	"math/bits"

	"hone/loop/space"
	"hone/loop/statistics"
)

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
		for _, o := range t.count(order + 1) {
			cells += len(o.keys)
		}
	}
	step := 1 + cells/fittedCells
	widest := logBucket(t.rows) + 1
	all := make([]statistics.Cells, widest*widest)
	at := 0
	for order := range t.Settings.Order {
		for _, o := range t.count(order + 1) {
			for ; at < len(o.keys); at += step {
				c := t.cell(o, at)
				if c.Effective < t.Settings.MinimumSupport {
					continue
				}
				n, k := c.N/c.design, c.K/c.design
				a := &all[min(widest-1, logBucket(n))*widest+min(widest-1, logBucket(k))]
				a.Count, a.N, a.K = a.Count+float64(step), a.N+n*float64(step), a.K+k*float64(step)
			}
			at -= len(o.keys)
		}
	}
	some := all[:0]
	for _, a := range all {
		if a.Count > 0 {
			some = append(some, statistics.Cells{Count: a.Count, N: a.N / a.Count, K: a.K / a.Count})
		}
	}
	return some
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
			mean, variance := prior.Expect(c.K/c.effect, c.N/c.effect)
			return (mean - prior.Rate) / math.Sqrt(variance)
		}
	}
	best, most := -1, 0.
	for i := range significant {
		c := &significant[i]
		if s := score(c); best < 0 || s > most || s == most && space.CompareSlices(c.Slice, significant[best].Slice) < 0 {
			best, most = i, s
		}
	}
	return significant[best]
}
