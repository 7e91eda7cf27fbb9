package loop

import (
	"math"
	"testing"
)

// followed follows observations, of which there are count(codes) of each scenario.
func followed(t *testing.T, s *Space, count func(codes []Code) float64) (*Space, []PairDrift) {
	t.Helper()
	var single []Sighting
	var together []PairSighting
	for _, x := range enumerate(s, s.baseMarginals(1)) {
		for g, code := range x.codes {
			single = append(single, Sighting{g, s.Factors[g].Levels[code].Name, count(x.codes)})
			for f := range g {
				together = append(together, PairSighting{[2]int{f, g}, [2]int{int(x.codes[f]), int(code)}, count(x.codes)})
			}
		}
	}
	drift, err := s.Drift(single)
	if err != nil {
		t.Fatal(err)
	}
	pairs, err := s.DriftOfPairs(together)
	if err != nil {
		t.Fatal(err)
	}
	next, left, err := s.RetargetPairs(&drift, pairs)
	if err != nil {
		t.Fatal(err)
	}
	return next, left
}

// Only ones are narrow. No shares of single factors can say that, with or without a
// constraint that already excludes some pairs.
func TestRetargetFitsDependence(t *testing.T) {
	for _, constrained := range []bool{false, true} {
		s := uniformSpace("digit", 3, "width", 3)
		if constrained {
			s.Constraints = []Constraint{{When: []LevelSet{{0, []int{1}}, {1, []int{2}}}}}
		}
		observed := [][]float64{{0, 600, 400}, {950, 50, 0}, {10, 190, 800}}
		next, left := followed(t, s, func(codes []Code) float64 { return observed[codes[0]][codes[1]] })
		if len(left) > 0 || next.SameButTarget(s) || !next.SameButDependence(s) || s.Factors[1].Given != nil {
			t.Errorf("left %v, next %+v", left, next)
		}
		for digit, row := range observed {
			for width, n := range row {
				if mass, _ := next.Mass(Slice{{Factor: 0, Level: digit}, {Factor: 1, Level: width}}); math.Abs(mass-n/3000) > .005 {
					t.Errorf("constrained %v: digit %d and width %d have %.4f, observed %.4f", constrained, digit, width, mass, n/3000)
				}
			}
		}
	}
}

// A factor that depends on two others is given the stronger one, and the other pair is
// reported.
func TestRetargetReportsWhatItCannotFit(t *testing.T) {
	next, left := followed(t, uniformSpace("weak", 2, "strong", 2, "child", 2), func(codes []Code) float64 {
		return 500 * map[bool]float64{true: 2, false: 1}[codes[0] == codes[2]] * map[bool]float64{true: 9, false: 1}[codes[1] == codes[2]]
	})
	if g := next.Factors[2].Given; g == nil || g.Factor != 1 || len(left) != 1 || left[0].Factors != [2]int{0, 2} {
		t.Errorf("given %+v, left %+v", g, left)
	}
}
