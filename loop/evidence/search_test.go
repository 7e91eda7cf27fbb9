package evidence

import (
	"cmp"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/internal/looptest"
	"hone/loop/space"
	"hone/tests/long"
)

// Planted conjunctions of two and three predicates are found, by the search and
// by its twin alike.
func TestCoverOfPlantedSlices(t *testing.T) {
	long.Large(t)
	t.Parallel()
	s := looptest.Shapes()
	e := sized(t, s, looptest.Effort(3000, 6000), .04, map[string]float64{"background=metal light=low": .9, "occlusion=strong rotation=r225": .9,
		"background=stripes light=day blur=motion": 1})

	// At half the rows failing, small cells can never be significant (Tarone).
	even := sized(t, s, looptest.Effort(1000, 4000), .5, map[string]float64{"background=metal light=low": 1, "occlusion=strong rotation=r225": 1})
	small := DefaultPolicySearch()
	small.MinimumSupport, small.Slices = 1, 4
	if got := compareCovers(t, s, small, even.outcomes(.5, 3)); len(got) == 0 {
		t.Error("nothing found where half of the rows fail")
	}

	got := compareCovers(t, s, DefaultPolicySearch(), e.outcomes(.5, 3))
	for _, planted := range []space.Slice{looptest.Slice(t, s, "background", "metal", "light", "low"), looptest.Slice(t, s, "occlusion", "strong", "rotation", "r225"),
		looptest.Slice(t, s, "background", "stripes", "light", "day", "blur", "motion")} {
		if !slices.ContainsFunc(got, func(c Cell) bool { return c.Slice.Equal(planted) }) {
			t.Errorf("%s was not found", s.Describe(planted))
		}
	}
}

// Of two slices that fail alike, the one that comes first in the order of slices
// is taken first.
func TestTiesGoToTheFirstSlice(t *testing.T) {
	s := looptest.OneFactor(9)
	e := uniformEvidence(9, 100, func(l int) int64 { return []int64{1, 1, 60, 1, 1, 60, 1, 1, 1}[l] })
	found := searched(s, DefaultPolicySearch(), e.outcomes(.5, 3))
	if len(found) != 2 || !found[0].Slice.Equal(space.Slice{{Factor: 0, Level: 2}}) || !found[1].Slice.Equal(space.Slice{{Factor: 0, Level: 5}}) {
		t.Errorf("found %+v", found)
	}
}

// Benjamini-Hochberg over the candidates rejects what the step-up rule over
// their sorted p-values rejects.
func TestBenjaminiHochberg(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var cells []Cell
		for _, p := range rapid.SliceOfN(rapid.Float64Range(0, .2), 0, 20).Draw(t, "p") {
			cells = append(cells, Cell{P: math.Round(p*50) / 50})
		}

		tests := len(cells) + rapid.IntRange(0, 30).Draw(t, "more")
		level := rapid.Float64Range(.001, .5).Draw(t, "level")
		already := rapid.IntRange(0, 5).Draw(t, "already")
		sorted := slices.Clone(cells)
		slices.SortFunc(sorted, func(a, b Cell) int { return cmp.Compare(a.P, b.P) })

		cut := -1.0
		for rank, c := range sorted {
			if c.P*float64(tests)/float64(rank+1+already) <= level {
				cut = c.P
			}
		}

		for _, c := range benjaminiHochberg(cells, tests, already) {
			if (c.Q <= level) != (c.P <= cut) {
				t.Fatalf("p %v has q %v at level %v, the step-up cut is %v", c.P, c.Q, level, cut)
			}
		}
	})
}
