package decide

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

const unlimitedRows = 1 << 20

func mustCountCombinations(t rapid.TB, s *space.Space, order int) *combinationCounts {
	t.Helper()
	counts, err := newCombinationCounts(s, order, nil)
	if err != nil {
		t.Fatal(err)
	}
	return counts
}

// mustCover returns up to maxRows rows that give each combination the wanted number of samples, and counts them.
func mustCover(
	t rapid.TB, s *space.Space, counts *combinationCounts, base []space.Marginal, wanted, maxRows int,
) []space.Slice {
	t.Helper()
	rows, err := counts.coveringArray(space.NewFeasibility(s), base, wanted, maxRows, -1)
	if err != nil {
		t.Fatal(err)
	}
	return rows
}

func TestACoveringArrayCoversExactlyTheDrawableCombinations(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawSpace(t, 5, 4)
		order := rapid.IntRange(1, 3).Draw(t, "order")
		wanted := rapid.IntRange(1, 3).Draw(t, "samples")
		base := space.BaseMarginals(s, .2)
		counts := mustCountCombinations(t, s, order)
		feasibility := space.NewFeasibility(s)
		isDrawable := func(slice space.Slice) bool {
			drawable, err := feasibility.Drawable(base, slice)
			if err != nil {
				t.Fatal(err)
			}
			return drawable
		}

		rows := mustCover(t, s, counts, base, wanted, unlimitedRows)

		for _, row := range rows {
			if !isDrawable(row) {
				t.Fatalf("row %s cannot be drawn", s.Describe(row))
			}
		}
		rowsOf := rowsByCombination(s, counts, rows, order)
		for cell, combination := range combinationsOf(counts) {
			name := s.Describe(combination)
			drawable := isDrawable(combination)
			checkEqual(t, name+" is marked as uncoverable", counts.count[cell] == uncoverable, !drawable)
			if drawable {
				checkAtLeast(t, "rows of "+name, float64(rowsOf[name]), float64(wanted))
			} else {
				checkEqual(t, "rows of "+name, rowsOf[name], 0)
			}
		}
		checkEqual(t, "combinations that lack samples", counts.numUncovered(wanted), 0)
		checkEqual(t, "rows of a second array", len(mustCover(t, s, counts, base, wanted, unlimitedRows)), 0)
	})
}

// combinationsOf returns the combination of levels that each cell of counts stands for.
func combinationsOf(counts *combinationCounts) (combinations []space.Slice) {
	for set, first := range counts.firstCell {
		end := len(counts.count)
		if set+1 < len(counts.firstCell) {
			end = counts.firstCell[set+1]
		}
		for cell := first; cell < end; cell++ {
			combinations = append(combinations, counts.slice(set, cell))
		}
	}
	return combinations
}

// rowsByCombination counts the rows that have each combination of levels, by its description.
func rowsByCombination(s *space.Space, counts *combinationCounts, rows []space.Slice, order int) map[string]int {
	rowsOf := map[string]int{}
	for _, row := range rows {
		for _, set := range counts.sets {
			var combination space.Slice
			for _, p := range set {
				if level := row.Level(p.Factor); level >= 0 {
					combination = append(combination, space.Predicate{Factor: p.Factor, Level: level})
				}
			}
			if len(combination) == order {
				rowsOf[s.Describe(combination)]++
			}
		}
	}
	return rowsOf
}

func TestACoveringArrayAddsOnlyWhatExistingSamplesLack(t *testing.T) {
	s := looptest.Shapes()
	r := &space.Round{
		Number:     1,
		Seed:       7,
		Base:       space.BaseMarginals(s, .2),
		Target:     space.TargetMarginals(s),
		Components: []space.Component{{Share: space.Whole, Over: space.OverBase}},
	}
	counts := mustCountCombinations(t, s, 2)
	for _, x := range firstScenarios(t, newSampler(t, s, r), r.Components[0], 400) {
		counts.add(x.Codes)
	}
	lacking := float64(counts.numUncovered(5))

	rows := mustCover(t, s, counts, r.Base, 5, 75)

	checkAtLeast(t, "pairs that lacked samples", lacking, 20)
	checkBetween(t, "rows", float64(len(rows)), 1, 2*lacking-1)
	checkEqual(t, "pairs that still lack samples", counts.numUncovered(5), 0)
}

// twentyByTwenty returns a space of the factors fa to ft, with 20 levels each.
func twentyByTwenty() *space.Space {
	s := &space.Space{Name: "wide"}
	for f := range 20 {
		s.Factors = append(s.Factors, uniformFactor(fmt.Sprintf("f%c", 'a'+f), 20))
	}
	return s
}

// The pairs of any two of the factors already need 400 rows.
func TestACoveringArrayIsNotMuchLargerThanNecessary(t *testing.T) {
	s := twentyByTwenty()
	counts := mustCountCombinations(t, s, 2)

	rows := mustCover(t, s, counts, space.BaseMarginals(s, 1), 1, unlimitedRows)

	checkAtMost(t, "rows", float64(len(rows)), 1000)
	checkEqual(t, "some pair has no row", slices.Contains(counts.count, 0), false)
}

func TestNineMillionCombinationsAreTooManyToCover(t *testing.T) {
	_, err := newCombinationCounts(twentyByTwenty(), 3, nil)

	checkRejected(t, err, "coverage.order")
}

func TestOnlyTheCombinationsOfTheNamedFactorsCountTowardsTheLimit(t *testing.T) {
	if _, err := newCombinationCounts(twentyByTwenty(), 3, []string{"fa", "fb", "fc"}); err != nil {
		t.Error(err)
	}
}

func TestCombinationsOfAnUnknownFactorAreRejected(t *testing.T) {
	_, err := newCombinationCounts(twentyByTwenty(), 2, []string{"nowhere"})

	checkRejected(t, err, "coverage.factors")
}
