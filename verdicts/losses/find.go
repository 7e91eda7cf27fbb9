package losses

import (
	"slices"
	"sort"

	"hone/internal/lists"
)

// The shares of the significance level. Whole sets have their own, so that many classes do not hide a small loss in
// all of them. The sum is below 5 %, because the tests of large cells are approximate.
const (
	overallAlpha = 0.015
	sliceAlpha   = 0.03
)

// Find reports for each cell whether the new model is worse in it.
func Find(cells []Cell) []bool {
	isWorse := make([]bool, len(cells))
	var overall, ofSlices []test
	for i := range cells {
		switch c := &cells[i]; {
		case c.Groups() == 0:
		case c.Kind == Total:
			isWorse[i] = c.Loss(overallAlpha).Expected > c.Tolerance
		case c.IsOverall:
			overall = append(overall, test{i, c.significance()})
		default:
			ofSlices = append(ofSlices, test{i, c.significance()})
		}
	}

	for _, t := range slices.Concat(significant(overall, overallAlpha), significant(ofSlices, sliceAlpha)) {
		isWorse[t.cell] = true
	}
	return isWorse
}

// A loss is untestable if fewer than ten groups differ, although they have lost both minUntestableRows, and
// minUntestableShare of their whole set's rows.
const (
	untestableP        = 1. / 1000
	minUntestableRows  = 30
	minUntestableShare = .1
)

// IsUntestable reports whether a cell has a large loss in so few groups that a test would hardly find it. whole is the
// cell of its set.
func IsUntestable(c, whole *Cell) bool {
	if c.Kind != Failures || c.Groups() == 0 {
		return false
	}
	sums := c.Sums()
	isLarge := sums.K[1]-sums.K[0] >= max(minUntestableRows, minUntestableShare*whole.Sums().N[0])
	return isLarge && c.significance().lowestP > untestableP
}

type test struct {
	cell int
	significance
}

// significant applies Holm's procedure. Tests that cannot reach the corrected level do not count towards the correction
// (Tarone 1990; Hommel and Krummenauer 1998), so slices in which the models hardly differ cost no power.
func significant(tests []test, alpha float64) []test {
	lists.SortBy(tests, func(t test) float64 { return t.p })
	lowest := lists.Map(tests, func(t test) float64 { return t.lowestP })
	slices.Sort(lowest)

	for rejected, t := range tests {
		// The tests before this one are among those that can reach its p-value.
		canReach := sort.Search(len(lowest), func(i int) bool { return lowest[i] > t.p*(1+roundingError) })
		if t.p*float64(max(1, canReach-rejected)) > alpha {
			return tests[:rejected]
		}
	}
	return tests
}
