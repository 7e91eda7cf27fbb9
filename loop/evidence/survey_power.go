package evidence

import (
	"math"

	"hone/internal/lists"
	"hone/loop/statistics"
)

// power is the statistical power at which a survey calls a slice detectable.
const power = .8

// fillDetectable runs a power analysis, and sets s.Detectable and s.More. A lift is the ratio of a slice's failure rate
// to the overall rate. For the two largest lifts that are possible at this rate, it finds the smallest slice that
// reaches the significance threshold of a single finding.
func (sc *SliceCounts) fillDetectable(s *Survey, rate float64) {
	designEffect := sc.typicalEffect()
	threshold := sc.Settings.FalseDiscovery / float64(max(1, lists.Sum(s.Tested))) // the p-value that it must reach

	// With twice the rows, a slice of half the share has the same row count, but there are twice as many
	// slices to test, which halves the threshold. rowsNow and rowsIfDoubled are the smallest detectable slice under the
	// two thresholds, at the last lift that is listed.
	rowsNow := 0.0
	rowsIfDoubled := 0.0
	for _, lift := range []float64{4, 2, 1.5, 1.2, 1.1} {
		// A lift counts as possible if the slice would fail at most 95 % of the time.
		if lift*rate > .95 || len(s.Detectable) == 2 {
			continue
		}
		n := minDetectableRows(rate, lift, threshold, designEffect)
		rowsNow = n
		rowsIfDoubled = minDetectableRows(rate, lift, threshold/2, designEffect)
		s.Detectable = append(s.Detectable, Detectable{Lift: lift, Rows: int(math.Ceil(n)), Share: n / float64(s.Rows)})
	}

	if rowsNow > 0 {
		// To halve the share, the table must grow by a factor of 2·rowsIfDoubled/rowsNow. More counts only new rows.
		s.More = int(math.Ceil(float64(s.Rows) * (2*rowsIfDoubled/rowsNow - 1)))
	}
}

// typicalEffect is the mean design effect of slices of one predicate, weighted by their rows. The design effect is
// the number of rows that are worth one independent row.
func (sc *SliceCounts) typicalEffect() float64 {
	sum := 0.0
	rows := 0.0
	for _, table := range sc.tablesOfOrder(1) {
		for i := range table.keys {
			if c := sc.cell(table, i); c.Effective >= sc.Settings.MinimumSupport {
				sum += c.N * c.designBeforeTest
				rows += c.N
			}
		}
	}

	if rows == 0 {
		return sc.dispersion // the design effect without groups, which only graded errors change
	}
	return sum / rows
}

// minDetectableRows returns the fewest rows with which a slice that fails at lift·rate reaches the threshold
// with the required power. The power grows with the rows, so bisection finds it. Fifty halvings nearly exhaust the
// precision of a float64. BinomialTail(k, n, p) is the probability of at least k failures in n rows.
func minDetectableRows(rate, lift, threshold, designEffect float64) float64 {
	detectable := func(n float64) bool {
		n /= designEffect

		// high converges to the critical value: the fewest failures that are significant.
		low := n * rate
		high := n
		if statistics.BinomialTail(high, n, rate) > threshold {
			return false
		}

		for range 50 {
			middle := (low + high) / 2
			if statistics.BinomialTail(middle, n, rate) > threshold {
				low = middle
			} else {
				high = middle
			}
		}
		return statistics.BinomialTail(high, n, lift*rate) >= power
	}

	// Double the size until it is detectable, and then bisect.
	low := 0.0
	high := 1.0
	for !detectable(high) {
		if high > 1e12 {
			return high
		}
		low = high
		high *= 2
	}

	for range 50 {
		middle := (low + high) / 2
		if detectable(middle) {
			high = middle
		} else {
			low = middle
		}
	}
	return high
}
