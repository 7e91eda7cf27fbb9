package evidence

import "math"

// scoreFilter is the fast path for finding promising cells, the slices that may reach the minimum z-score, among
// unweighted rows. A slice of n rows has z = excess/√(n·variance), where excess = errors - n·rate. The filter compares
// squares to avoid the root.
type scoreFilter struct {
	sc      *SliceCounts
	rate    float64
	support uint64
	// variance is that of a row's error. A cell is promising if z²·variance reaches threshold.
	variance, threshold float64
}

// newScoreFilter returns a filter for the given failure rate.
func (sc *SliceCounts) newScoreFilter(rate float64) *scoreFilter {
	s := &scoreFilter{
		sc:       sc,
		rate:     rate,
		support:  uint64(math.Ceil(max(1, sc.Settings.MinimumSupport))),
		variance: sc.dispersion * rate * (1 - rate),
	}

	// The threshold is slightly low, so that rounding cannot reject a cell that the exact test accepts.
	s.threshold = sc.Settings.MinimumZ * sc.Settings.MinimumZ * s.variance * (1 - 1e-9)
	return s
}

// unweighted reports whether all rows are independent and have the same weight.
func (sc *SliceCounts) unweighted() bool {
	return sc.lanesPerCell == 1 && sc.strata[0].packed && sc.strata[0].discount == 1 && !sc.grouped
}

// hits returns the promising cells of a table and the number of cells with the minimum support.
func (s *scoreFilter) hits(table *cellTable) (hits []promisingCell, supported int) {
	// Local copies keep these fields in registers.
	sums := table.sums
	support := s.support
	direct := table.indexedByKey
	for i, key := range table.keys {
		at := i
		if direct {
			at = int(key)
		}

		// One word holds both counts of a cell.
		rows := sums[at] >> rowShift
		errors := sums[at] & errorMask
		if rows < support {
			continue
		}

		supported++
		n := float64(rows)
		excess := float64(errors)/s.sc.packedErrorScale - n*s.rate
		if excess >= 0 && excess*excess >= s.threshold*n {
			z := excess / math.Sqrt(n*s.variance)
			// The normal tail bounds the binomial tail only for rates up to 1/4, or for at most n·(1-rate)
			// failures (Slud 1977). Elsewhere, an infinite z-score keeps pruneHits from dropping the cell.
			if s.rate > .25 && float64(errors) > n*(1-s.rate) {
				z = math.Inf(1)
			}
			hits = append(hits, promisingCell{table, i, z})
		}
	}

	return hits, supported
}
