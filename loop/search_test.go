package loop

import (
	"cmp"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// drawLines makes random lines of evidence over a space: any codes, unknown
// and absent ones among them, several versions, with some slice that fails more.
func drawLines(t *rapid.T, s *Space, maxLines int) (lines []evidenceLine) {
	bad := drawSlice(t, s, 3)
	rate := rapid.SampledFrom([]float64{0, .02, .1, .5, 1}).Draw(t, "rate")
	worse := rapid.SampledFrom([]float64{0, .3, .9, 1}).Draw(t, "worse")
	seed := rapid.Uint64().Draw(t, "evidence")
	draw := func(n uint64) uint64 { seed = mix(seed); return seed % n }
	for range rapid.SampledFrom([]int{maxLines, maxLines / 2, 30, 1, 0}).Draw(t, "lines") {
		l := evidenceLine{Age: uint8(draw(4)), Source: SourceTarget, Rows: 1 + int64(draw(6))}
		if draw(2) == 0 {
			l.Source = SourceMixture
		}
		if draw(8) == 0 {
			l.Real = true
		}
		for f := range s.Factors {
			code := Code(draw(uint64(len(s.Factors[f].Levels))))
			switch draw(12) {
			case 0:
				code = Unknown
			case 1:
				code = Absent
			case 2, 3, 4:
				if p := bad.Of(f); p != nil {
					if code = Code(p.Level); p.Run > 0 {
						code += Code(draw(uint64(p.Run + 1)))
					}
				}
			}
			l.Codes = append(l.Codes, code)
		}
		p := rate
		if bad.Matches(l.Codes) {
			p = worse
		}
		for range l.Rows {
			if float64(draw(1<<20))/(1<<20) < p {
				l.Failures++
			}
		}
		lines = append(lines, l)
	}
	return lines
}

// Planted conjunctions of two and three predicates are found, by the search and
// by its twin alike.
func TestCoverOfPlantedSlices(t *testing.T) {
	t.Parallel()
	s := shapes()
	e := sized(t, s, budget(3000, 6000), .04, map[string]float64{"background=metal light=low": .9, "occlusion=strong rotation=r225": .9,
		"background=stripes light=day blur=motion": 1})
	// At half the rows failing, small cells can never be significant (Tarone).
	even := sized(t, s, budget(1000, 4000), .5, map[string]float64{"background=metal light=low": 1, "occlusion=strong rotation=r225": 1})
	small := policySearch()
	small.MinimumSupport, small.Slices = 1, 4
	if got := compareCovers(t, s, small, even.outcomes(.5, 3)); len(got) == 0 {
		t.Error("nothing found where half of the rows fail")
	}
	got := compareCovers(t, s, policySearch(), e.outcomes(.5, 3))
	for _, planted := range []Slice{s.slice(t, "background", "metal", "light", "low"), s.slice(t, "occlusion", "strong", "rotation", "r225"),
		s.slice(t, "background", "stripes", "light", "day", "blur", "motion")} {
		if !slices.ContainsFunc(got, func(c cell) bool { return c.slice.Equal(planted) }) {
			t.Errorf("%s was not found", s.Describe(planted))
		}
	}
}

// Of two slices that fail alike, the one that comes first in the order of slices
// is taken first.
func TestTiesGoToTheFirstSlice(t *testing.T) {
	s := oneFactor(9)
	e := uniformEvidence(9, 100, func(l int) int64 { return []int64{1, 1, 60, 1, 1, 60, 1, 1, 1}[l] })
	found := searched(s, policySearch(), e.outcomes(.5, 3))
	if len(found) != 2 || !found[0].slice.Equal(Slice{{Factor: 0, Level: 2}}) || !found[1].slice.Equal(Slice{{Factor: 0, Level: 5}}) {
		t.Errorf("found %+v", found)
	}
}

// Benjamini-Hochberg over the candidates rejects what the step-up rule over
// their sorted p-values rejects.
func TestBenjaminiHochberg(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var cells []cell
		for _, p := range rapid.SliceOfN(rapid.Float64Range(0, .2), 0, 20).Draw(t, "p") {
			cells = append(cells, cell{p: math.Round(p*50) / 50})
		}
		tests := len(cells) + rapid.IntRange(0, 30).Draw(t, "more")
		level := rapid.Float64Range(.001, .5).Draw(t, "level")
		already := rapid.IntRange(0, 5).Draw(t, "already")
		sorted := slices.Clone(cells)
		slices.SortFunc(sorted, func(a, b cell) int { return cmp.Compare(a.p, b.p) })
		cut := -1.0
		for rank, c := range sorted {
			if c.p*float64(tests)/float64(rank+1+already) <= level {
				cut = c.p
			}
		}
		for _, c := range benjaminiHochberg(cells, tests, already) {
			if (c.q <= level) != (c.p <= cut) {
				t.Fatalf("p %v has q %v at level %v, the step-up cut is %v", c.p, c.q, level, cut)
			}
		}
	})
}
