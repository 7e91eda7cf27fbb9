package losses

import (
	"slices"
	"sort"

	"hone/internal/lists"
	"hone/loop/statistics"
)

// The one-sided significance levels. The first whole set has that of its 95 % interval, and all further ones share as
// much again. The slices get the rest of about 5 %: these levels add up to more, but the tests of counts do not use up
// theirs, and a slice often loses together with its set.
const (
	intervalAlpha    = 0.025
	sliceAlpha       = 0.03
	sharedSliceAlpha = 0.01 // beside several whole sets
	// testableP is the lowest p-value of five groups that differ. Fewer are often all worse by chance.
	testableP = 1. / 32
)

// Alphas returns for each cell of a whole set the two-sided level of the interval that decides on it. A set in which
// the models hardly differ can show no loss, so it takes nothing from the others.
func Alphas(cells []Cell) []float64 {
	alphas := lists.Map(cells, func(Cell) float64 { return 2 * intervalAlpha })
	tested := testableSets(cells)
	for _, i := range tested[min(1, len(tested)):] {
		alphas[i] /= float64(len(tested) - 1)
	}
	return alphas
}

// testableSets returns the positions of the cells of whole sets that could show a loss.
func testableSets(cells []Cell) (positions []int) {
	for i := range cells {
		c := &cells[i]
		if c.IsOverall && c.Kind != Total && c.Groups() > 0 && c.significance().LowestP <= testableP {
			positions = append(positions, i)
		}
	}
	return positions
}

// Find reports for each cell whether the new model is worse in it. The most important set must come first.
func Find(cells []Cell) []bool {
	isWorse := make([]bool, len(cells))
	var ofSlices []test
	for i := range cells {
		switch c := &cells[i]; {
		case c.Groups() == 0:
		case c.Kind == Total:
			isWorse[i] = c.Loss(intervalAlpha).Expected > c.Tolerance
		case !c.IsOverall:
			ofSlices = append(ofSlices, test{i, c.significance()})
		}
	}

	// The exact test also finds the losses of groups whose unequal sizes widen the interval.
	alphas := Alphas(cells)
	sets := testableSets(cells)
	for _, i := range sets {
		isWorse[i] = cells[i].Loss(alphas[i]).Lower > 0 || cells[i].significance().P <= alphas[i]/2
	}

	alpha := sliceAlpha
	if len(sets) > 1 {
		alpha = sharedSliceAlpha
	}
	for _, t := range significant(ofSlices, alpha) {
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
	return isLarge && c.significance().LowestP > untestableP
}

type test struct {
	cell int
	statistics.Significance
}

// significant applies Holm's procedure. Tests that cannot reach the corrected level do not count towards the correction
// (Tarone 1990; Hommel and Krummenauer 1998), so slices in which the models hardly differ cost no power.
func significant(tests []test, alpha float64) []test {
	lists.SortBy(tests, func(t test) float64 { return t.P })
	lowest := lists.Map(tests, func(t test) float64 { return t.LowestP })
	slices.Sort(lowest)

	for rejected, t := range tests {
		// The tests before this one are among those that can reach its p-value.
		canReach := sort.Search(len(lowest), func(i int) bool { return lowest[i] > t.P*(1+roundingError) })
		if t.P*float64(max(1, canReach-rejected)) > alpha {
			return tests[:rejected]
		}
	}
	return tests
}
