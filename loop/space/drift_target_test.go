package space_test

import (
	"math"
	"strings"
	"testing"

	"hone/loop/space"
)

// Deployment comes to have the shares that were observed, although constraints take some of them
// away; what has not drifted stays as it was.
func TestRetarget(t *testing.T) {
	sp := driftSpace()
	sp.Constraints = []space.Constraint{{When: []space.LevelSet{{Factor: 0, Levels: []int{0}}, {Factor: 2, Levels: []int{1}}}}} // no metal in the dark
	drift := func(seen ...space.Sighting) *space.Drift {
		d, err := sp.Drift(seen)
		if err != nil {
			t.Fatal(err)
		}
		return &d
	}
	next, err := sp.Retarget(drift(space.Sighting{0, "low", 5000}, space.Sighting{0, "dusk", 2000}, space.Sighting{0, "day", 3000}, space.Sighting{1, "nut", 40}, space.Sighting{1, "bolt", 25}, space.Sighting{1, "washer", 35}))
	if err != nil {
		t.Fatal(err)
	}

	shares, err := next.TargetShares()
	if err != nil {
		t.Fatal(err)
	}

	for l, want := range []float64{.5, .2, .3} {
		if math.Abs(shares[0][l]-want) > .001 {
			t.Errorf("level %d has the share %.4f, want %.1f", l, shares[0][l], want)
		}
	}

	sum := 0.0
	for _, level := range next.Factors[0].Levels {
		sum += level.Target
	}

	if math.Abs(sum-1) > 1e-12 || next.Factors[1].Levels[0] != sp.Factors[1].Levels[0] || sp.Factors[0].Levels[0].Target != .2 {
		t.Errorf("shares sum to %v; before %+v, then %+v", sum, sp.Factors, next.Factors)
	}
	if !sp.SameButTarget(next) || !next.SameButTarget(sp) {
		t.Error("a new target is another space")
	}

	other := *next
	other.Constraints = nil
	if sp.SameButTarget(&other) {
		t.Error("a space without its constraints is the same")
	}
	if _, err := sp.Retarget(drift(space.Sighting{0, "low", 3})); err == nil || !strings.Contains(err.Error(), "nothing has drifted") {
		t.Errorf("three things move the target: %v", err)
	}
}

// retargeted is the space that follows what was seen, and the shares of its target.
func retargeted(t *testing.T, name string, space *space.Space, seen []space.Sighting) (*space.Space, [][]float64) {
	t.Helper()
	d, err := space.Drift(seen)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}

	next, err := space.Retarget(&d)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	shares, err := next.TargetShares()
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return next, shares
}

// Where light depends on the scene, a new target has the shares that were observed of both, and the
// two go together as before: the odds of low light on the conveyor against the bench are the same.
func TestRetargetKeepsWhatGoesTogether(t *testing.T) {
	sp := &space.Space{Name: "parts", Factors: []space.Factor{
		{Name: "scene", Kind: space.Categorical, Levels: []space.Level{{Name: "bench", Target: .6}, {Name: "conveyor", Target: .4}}},
		{Name: "light", Kind: space.Ordinal, Levels: []space.Level{{Name: "low"}, {Name: "day"}}, Given: &space.Given{Factor: 0, Rows: [][]float64{{.1, .9}, {.4, .6}}, Of: []int{0, 1}}},
	}}
	odds := func(s *space.Space) float64 {
		r := s.Factors[1].Given.Rows
		return r[1][0] / r[1][1] / (r[0][0] / r[0][1])
	}
	for name, seen := range map[string][]space.Sighting{
		"both have drifted":                          {{0, "bench", 20_000}, {0, "conveyor", 80_000}, {1, "low", 70_000}, {1, "day", 30_000}},
		"light follows from the scene, and does not": {{0, "bench", 20_000}, {0, "conveyor", 80_000}, {1, "low", 22_000}, {1, "day", 78_000}},
	} {
		next, shares := retargeted(t, name, sp, seen)
		if want := seen[2].Things / 100_000; math.Abs(shares[0][0]-.2) > .001 || math.Abs(shares[1][0]-want) > .001 {
			t.Errorf("%s: %v, want 0.2 of the bench, and %v of low light", name, shares, want)
		}
		if was, is := odds(sp), odds(next); math.Abs(was/is-1) > .01 {
			t.Errorf("%s: the odds ratio goes from %v to %v", name, was, is)
		}
		if !sp.SameButTarget(next) || sp.Factors[1].Given.Rows[0][0] != .1 {
			t.Errorf("%s: a new target is another space, or has changed the old one", name)
		}
	}
}

// Shares in a table of combinations, or in classes, move so that the factor has those that were observed,
// and what goes together still does.
func TestRetargetClasses(t *testing.T) {
	levels := func(names ...string) (all []space.Level) {
		for _, name := range names {
			all = append(all, space.Level{Name: name})
		}
		return all
	}

	for name, rows := range map[string][][][]float64{
		"a joint table": {{{1, 0}, {0, 1}}, {{1, 0}, {0, 1}}},
		"classes":       {{{.8, .2}, {.3, .7}}, {{.9, .1}, {.5, .5}}},
	} {
		sp := &space.Space{Name: "parts", Classes: []float64{.4, .1, .1, .4}, Factors: []space.Factor{
			{Name: "light", Kind: space.Ordinal, Levels: levels("low", "day"), Given: &space.Given{Factor: space.Hidden, Rows: rows[0], Of: []int{0, 0, 1, 1}}},
			{Name: "part", Kind: space.Categorical, Levels: levels("nut", "bolt"), Given: &space.Given{Factor: space.Hidden, Rows: rows[1], Of: []int{0, 1, 0, 1}}},
		}}
		if err := sp.Validate(); err != nil {
			t.Fatal(err)
		}

		before, err := sp.TargetShares()
		if err != nil {
			t.Fatal(err)
		}

		odds := func(s *space.Space) float64 {
			var mass [4]float64
			for i := range mass {
				if mass[i], err = s.Mass(space.Slice{{Factor: 0, Level: i / 2}, {Factor: 1, Level: i % 2}}); err != nil {
					t.Fatal(err)
				}
			}
			return mass[0] * mass[3] / (mass[1] * mass[2])
		}

		next, shares := retargeted(t, name, sp, []space.Sighting{{0, "low", 80_000}, {0, "day", 20_000}, {1, "nut", 100_000 * before[1][0]}, {1, "bolt", 100_000 * before[1][1]}})
		if math.Abs(shares[0][0]-.8) > .002 || math.Abs(shares[1][0]-before[1][0]) > .002 {
			t.Errorf("%s: %v, want 0.8 of low light, and %v of nuts as before", name, shares, before[1][0])
		}
		if was, is := odds(sp), odds(next); math.Abs(was/is-1) > .02 {
			t.Errorf("%s: the odds ratio goes from %v to %v", name, was, is)
		}
		if !sp.SameButTarget(next) || sp.Classes[0] != .4 {
			t.Errorf("%s: a new target is another space, or has changed the old one", name)
		}
	}
}
