package report

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"hone/api"
	"hone/loop"
	loopspace "hone/loop/space"
)

// A space of many factors with many levels gets few maps of few rows, among them
// the levels that a slice is about, and every level has its place.
func TestCoverageStaysSmall(t *testing.T) {
	space := &loop.Space{Name: "s"}
	for f := range 20 {
		factor := loop.Factor{Name: fmt.Sprintf("f%d", f), Kind: loopspace.Categorical}
		levels := 20
		if f == 3 {
			levels = loopspace.MaxLevels
		}
		for l := range levels {
			factor.Levels = append(factor.Levels, loop.Level{Name: fmt.Sprintf("%s %d", hostile, l), Target: 1 / float64(levels)})
		}
		space.Factors = append(space.Factors, factor)
	}

	space.Factors[5].When = &loopspace.LevelSet{Factor: 3, Levels: []int{0}}
	n := &Numbers{Accuracy: []SliceAccuracy{{}, {slice: loop.Slice{{Factor: 3, Level: 9_876}, {Factor: 5, Level: 19}, {Factor: 7}}}}}
	pairs := choosePairs(space, n)
	if len(pairs) != maxPairs || pairs[0] != [2]int{3, 5} {
		t.Fatalf("pairs %v", pairs)
	}

	drawn, err := space.Draw(nil, 2000, 1)
	if err != nil {
		t.Fatal(err)
	}

	for _, p := range pairs {
		c := PairCoverage{}
		for side, f := range p {
			c.Levels[side] = shownLevels(space, f, n, &CoverageQuery{}).names
			if len(c.Levels[side]) > maxLevels+2 {
				t.Errorf("factor %d has %d rows", f, len(c.Levels[side]))
			}
			for _, slice := range n.Accuracy {
				if l := slice.slice.Level(f); l >= 0 && !slices.Contains(c.Levels[side], space.Factors[f].Levels[l].Name) {
					t.Errorf("level %d of factor %d has no row", l, f)
				}
			}
		}

		c.estimateTarget(space, p, drawn)
		sum := 0.0
		for _, row := range c.Cells {
			for _, cell := range row {
				sum += cell.Target
			}
		}

		if math.Abs(sum-1) > 1e-9 {
			t.Errorf("pair %v: the target sums to %v", p, sum)
		}
	}
}

func TestPagesReachEveryLevelAndStartWithThoseThatMatter(t *testing.T) {
	space, base := &loop.Space{Factors: []loop.Factor{{Name: "part"}}}, api.Marginal{}
	for l := range 1000 {
		name := fmt.Sprint("Part ", l)
		space.Factors[0].Levels = append(space.Factors[0].Levels, loop.Level{Name: name, Target: 0.001})
		base.Levels = append(base.Levels, api.MarginalLevel{Level: name, Share: 0.001, Target: 0.001})
	}

	tilt := &api.Tilt{Levels: []api.TiltedLevel{{Factor: "part", Level: "Part 700", From: 0.001, To: 0.01}}}
	n := &Numbers{Accuracy: []SliceAccuracy{{slice: loop.Slice{{Level: 800}}}}, latest: &api.Decision{Base: []api.Marginal{base}, Tilt: tilt}}
	q := &CoverageQuery{Missing: []Missing{{Codes: []loop.Code{900}, Samples: 1, Abandoned: true}, {Codes: []loop.Code{950}, Samples: 5}}}
	first := shownLevels(space, 0, n, q)
	if want := []string{"Part 7", "Part 700", "Part 800", "Part 900", OtherLevels}; !slices.Equal(first.names[7:], want) || first.others != 989 {
		t.Errorf("the first page is %+v", first)
	}

	seen := map[string]bool{}
	for q.Page = range first.pages + 1 { // a page beyond the last repeats it
		for _, name := range shownLevels(space, 0, n, q).names {
			seen[name] = true
		}
	}

	if len(seen) != 1001 {
		t.Errorf("%d pages have %d rows", first.pages, len(seen))
	}
	if found := shownLevels(space, 0, n, &CoverageQuery{Find: "part 555"}); !slices.Equal(found.names, []string{"Part 555", OtherLevels}) {
		t.Errorf("found %+v", found)
	}
}
