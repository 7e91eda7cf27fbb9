package space_test

import (
	"math"
	"testing"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// followed follows observations, of which there are count(codes) of each scenario.
func followed(t *testing.T, s *space.Space, count func(codes []space.Code) float64) (*space.Space, []space.PairDrift) {
	t.Helper()
	var single []space.Sighting
	var together []space.PairSighting
	for _, x := range looptest.Enumerate(s, space.BaseMarginals(s, 1)) {
		for g, code := range x.Codes {
			single = append(single, space.Sighting{g, s.Factors[g].Levels[code].Name, count(x.Codes)})
			for f := range g {
				together = append(together, space.PairSighting{[2]int{f, g}, [2]int{int(x.Codes[f]), int(code)}, count(x.Codes)})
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
		s := looptest.UniformSpace("digit", 3, "width", 3)
		if constrained {
			s.Constraints = []space.Constraint{{When: []space.LevelSet{{0, []int{1}}, {1, []int{2}}}}}
		}

		observed := [][]float64{{0, 600, 400}, {950, 50, 0}, {10, 190, 800}}
		next, left := followed(t, s, func(codes []space.Code) float64 { return observed[codes[0]][codes[1]] })
		if len(left) > 0 || next.SameButTarget(s) || !next.SameButDependence(s) || s.Factors[1].Given != nil {
			t.Errorf("left %v, next %+v", left, next)
		}

		for digit, row := range observed {
			for width, n := range row {
				if mass, _ := next.Mass(space.Slice{{Factor: 0, Level: digit}, {Factor: 1, Level: width}}); math.Abs(mass-n/3000) > .005 {
					t.Errorf("constrained %v: digit %d and width %d have %.4f, observed %.4f", constrained, digit, width, mass, n/3000)
				}
			}
		}
	}
}

// A factor that depends on two others is given the stronger one, and the other pair is
// reported.
func TestRetargetReportsWhatItCannotFit(t *testing.T) {
	next, left := followed(t, looptest.UniformSpace("weak", 2, "strong", 2, "child", 2), func(codes []space.Code) float64 {
		return 500 * map[bool]float64{true: 2, false: 1}[codes[0] == codes[2]] * map[bool]float64{true: 9, false: 1}[codes[1] == codes[2]]
	})
	if g := next.Factors[2].Given; g == nil || g.Factor != 1 || len(left) != 1 || left[0].Factors != [2]int{0, 2} {
		t.Errorf("given %+v, left %+v", g, left)
	}
}
