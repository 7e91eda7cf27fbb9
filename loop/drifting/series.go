package drifting

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/statistics"
)

// DaysPerWeek is the length of the period that is compared.
const DaysPerWeek = 7

const (
	// minWeeklyChanges is the number of changes over a week that a step needs. With fewer, it is estimated from
	// consecutive posts.
	minWeeklyChanges = 3 * DaysPerWeek
	// minEarlierPosts is the number of earlier days with posts below which those of the present week also count.
	minEarlierPosts = 7
	// consecutiveAllowance enlarges a change within a week, whose days are more alike than those a week apart.
	consecutiveAllowance = 1.2
	// maxMedians limits a change to a multiple of the median change, so that a few shifts do not hide the next.
	maxMedians = 4
)

// Point is a share on one day, among that many observed items.
type Point struct {
	Day          int
	Share, Items float64
}

// Series is a share on the days with observations, oldest first.
type Series []Point

// Split returns the points before a day, and the others.
func (s Series) Split(day int) (before, since Series) {
	i, _ := s.find(day)
	return s[:i], s[i:]
}

func (s Series) find(day int) (index int, found bool) {
	return slices.BinarySearchFunc(s, day, func(p Point, day int) int { return p.Day - day })
}

func (s Series) items() float64 { return lists.SumOf(s, func(p Point) float64 { return p.Items }) }

// Share returns the share among the items of all days.
func (s Series) Share() float64 {
	return statistics.Ratio(lists.SumOf(s, func(p Point) float64 { return p.Share * p.Items }), s.items())
}

// effectiveDays returns the number of equally large days whose mean would swing as much as that of s (Kish 1965).
func (s Series) effectiveDays() float64 {
	squares := lists.SumOf(s, func(p Point) float64 { return p.Items * p.Items })
	return max(1, statistics.Ratio(s.items()*s.items(), squares))
}

// change is the difference between two points. Its weight is the number of items of the smaller one.
type change struct{ size, weight float64 }

func changeBetween(a, b Point) change {
	return change{size: b.Share - a.Share, weight: min(a.Items, b.Items)}
}

// step returns the usual change of the share before the present week, which begins on firstDay.
func (s Series) step(firstDay int) float64 {
	earlier, _ := s.Split(firstDay)
	var weekly []change
	for _, p := range earlier {
		if i, found := earlier.find(p.Day - DaysPerWeek); found {
			weekly = append(weekly, changeBetween(earlier[i], p))
		}
	}
	if len(weekly) >= minWeeklyChanges {
		return usualSize(withoutLargestShift(weekly))
	}

	if len(earlier) < minEarlierPosts {
		earlier = s
	}
	var consecutive []change
	for i := 1; i < len(earlier); i++ {
		c := changeBetween(earlier[i-1], earlier[i])
		if earlier[i].Day-earlier[i-1].Day < DaysPerWeek {
			c.size *= consecutiveAllowance
		}
		consecutive = append(consecutive, c)
	}
	return usualSize(withoutJump(consecutive))
}

// withoutJump removes the largest change if it is over twice the next. Among few changes, a jump would hide itself.
func withoutJump(changes []change) []change {
	lists.SortByDescending(changes, func(c change) float64 { return math.Abs(c.size) })
	if len(changes) > 1 && math.Abs(changes[0].size) > 2*math.Abs(changes[1].size) {
		return changes[1:]
	}
	return changes
}

// withoutLargestShift removes the seven successive changes with the largest mean. One lasting shift causes such a run,
// and would otherwise count as a swing from its second week on.
func withoutLargestShift(weekly []change) []change {
	shiftAt := func(i int) float64 { return math.Abs(meanSize(weekly[i : i+DaysPerWeek])) }
	largest := 0
	for i := range len(weekly) - DaysPerWeek + 1 {
		if shiftAt(i) > shiftAt(largest) {
			largest = i
		}
	}
	return slices.Delete(weekly, largest, largest+DaysPerWeek)
}

// usualSize returns the mean absolute size of changes, apart from a steady trend.
func usualSize(changes []change) float64 {
	if len(changes) == 0 {
		return 0
	}
	return min(deviationFrom(0, changes), deviationFrom(meanSize(changes), changes))
}

// deviationFrom returns the winsorised mean absolute deviation of changes from a trend.
func deviationFrom(trend float64, changes []change) float64 {
	deviations := lists.Map(changes, func(c change) change { return change{math.Abs(c.size - trend), c.weight} })
	lists.SortBy(deviations, func(c change) float64 { return c.size })

	limit := maxMedians * deviations[(len(deviations)-1)/2].size
	for i := range deviations {
		deviations[i].size = min(deviations[i].size, limit)
	}
	return meanSize(deviations)
}

func meanSize(changes []change) float64 {
	return statistics.Ratio(
		lists.SumOf(changes, func(c change) float64 { return c.size * c.weight }),
		lists.SumOf(changes, func(c change) float64 { return c.weight }))
}
