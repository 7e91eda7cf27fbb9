package monitoring

import (
	"math"
	"slices"
)

const (
	// A window of n nights is beyond a limit if their scores, less limitAllowance each, add up to limitSum. That is the
	// boundary of a cumulative sum (Page 1954). Nights count as one until they would have minLimitFailures at the
	// limit.
	limitAllowance   = .25
	limitSum         = 4
	minLimitFailures = 2
	// maxLimitWindow bounds the nights of a window.
	maxLimitWindow = 120
	// A breach also ends once limitNights are within the limit together.
	limitNights = 7
)

// Limit is a failure rate that a slice must not exceed.
type Limit struct {
	Slice  Slice
	AtMost float64
	Reason string
}

// breach is an episode in which a failure rate is above a limit.
type breach struct {
	episode
	// first has the nights up to the alert, and latest the last nights that are above the limit together.
	first, latest []point
}

// findBreaches returns the episodes in which the failure rate of some nights exceeds a limit.
func findBreaches(nights []Results, limit float64) (found []breach) {
	var points []point // since the last breach was found, or has ended
	for night := range nights {
		if nights[night].Rows == 0 {
			continue
		}
		tonight := point{tally: tallyOf(&nights[night], nights[night].Count), night: night}
		points = append(lastOf(points, maxLimitWindow), tonight)

		if len(found) == 0 || !found[len(found)-1].isOpen() {
			if window := beyondLimit(points, limit, 1); window != nil {
				shown := withoutRepeats(window)
				found = append(found, breach{episode{onset: window[0].night, found: night}, shown, shown})
				points = nil
			}
			continue
		}

		open := &found[len(found)-1]
		week := lastNights(points, limit, limitNights)
		if beyondLimit(points, limit, -1) != nil || (week != nil && total(week).Mean() <= limit) {
			open.close(night)
			points = nil
		} else if recent := withoutRepeats(lastNights(points, limit, shownNights)); total(recent).Mean() > limit {
			open.latest = recent
		}
	}
	return found
}

// withoutRepeats returns only the last night, if it has examples of the other nights.
func withoutRepeats(points []point) []point {
	if total(lastOf(points, 1)).repeated > 0 {
		return lastOf(points, 1)
	}
	return points
}

// countedNights returns the number of nights that a tally counts as.
func countedNights(t *tally, limit float64) float64 {
	return min(t.nights, t.Rows*limit/minLimitFailures)
}

// lastNights returns the last points that count as n nights, or nil if there are too few.
func lastNights(points []point, limit, n float64) []point {
	var sum tally
	for i := range slices.Backward(points) {
		sum = points[i].followedBy(sum)
		if countedNights(&sum, limit) >= n || sum.nights >= maxLimitWindow {
			return points[i:]
		}
	}
	return nil
}

// beyondLimit returns the window that is most clearly on one side of a limit, or nil. The sign 1 stands for above.
func beyondLimit(points []point, limit, sign float64) (window []point) {
	if sign*(points[len(points)-1].Mean()-limit) <= 0 {
		return nil
	}

	var sum tally
	best := 0.
	for i := range slices.Backward(points) {
		sum = points[i].followedBy(sum)
		if sign*(sum.Mean()-limit) <= 0 {
			continue
		}

		score := math.Sqrt(binomialDeviance(sum.Count, limit) / sum.designEffect())
		n := max(1, countedNights(&sum, limit))
		if score*math.Sqrt(n)-limitAllowance*n > limitSum && score > best {
			window = points[i:]
			best = score
		}
	}
	return window
}
