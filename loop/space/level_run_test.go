package space_test

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/invalid"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// A run is written and read in the words of its levels, or of a numeric factor's
// edges; what is no run is refused, with what to do about it.
func TestRunsAreSpelt(t *testing.T) {
	s := looptest.Weather()
	if err := s.Validate(); err != nil {
		t.Fatal(err)
	}

	rain, speed := 1, 2
	for _, c := range []struct {
		Categorical int
		text        string
		want        space.Predicate
		spelt       string
	}{
		{rain, "1..5", space.Predicate{Factor: rain, Level: 2}, "1..5"}, // a level before a run
		{rain, "1..5..10..50", space.Predicate{Factor: rain, Level: 2, Run: 2}, "1..5..10..50"},
		{rain, "none..5..10", space.Predicate{Factor: rain, Run: 3}, "none..5..10"},
		{rain, "none .. 0..1", space.Predicate{Factor: rain, Run: 1}, "none..0..1"},
		{rain, "none..none", space.Predicate{Factor: rain}, "none"},
		{speed, "20..80", space.Predicate{Factor: speed, Level: 1, Run: 2}, "[20,80)"},
		{speed, "[20,80)", space.Predicate{Factor: speed, Level: 1, Run: 2}, "[20,80)"},
		{speed, "20.0..4e1", space.Predicate{Factor: speed, Level: 1}, "[20,40)"},
		{speed, "[20,40)..[60,80)", space.Predicate{Factor: speed, Level: 1, Run: 2}, "[20,80)"},
	} {
		got, err := s.Predicate("where", c.Categorical, c.text)
		if err != nil || got != c.want {
			t.Errorf("%q: %+v, %v", c.text, got, err)
			continue
		}
		if spelt := s.Factors[c.Categorical].Spell(got); spelt != c.spelt {
			t.Errorf("%q is spelt %q", c.text, spelt)
		}
	}

	for _, c := range []struct {
		Categorical  int
		text         string
		want, remedy string
	}{
		{0, "clear..rain", `the levels of factor "sky" have no order`, "ordinal"},
		{rain, "5..10..0..1", `"5..10" is not below "0..1"`, "lower end first"},
		{rain, "none..much", `factor "rain" has no level "much"`, "its levels are none, 0..1"},
		{rain, "little..5..10", `factor "rain" has no level "little"`, "its levels are"},
		{rain, "7", `factor "rain" has no level "7"`, "its levels are"},
		{speed, "30..80", `factor "speed" has no level "30"`, "its levels are [0,20)"},
		{speed, "80..20", `"80" is not below "20"`, "lower end first"},
		{speed, "NaN..20", `factor "speed" has no level "NaN"`, ""},
	} {
		_, err := s.Predicate("where", c.Categorical, c.text)
		refusal, ok := errors.AsType[*invalid.Error](err)
		if !ok || refusal.Field != "where" || !strings.Contains(refusal.Problem, c.want) || !strings.Contains(refusal.Remedy, c.remedy) {
			t.Errorf("%q: %v", c.text, err)
		}
	}

	// A gap, or names of the user's own: the edges, as numbers.
	odd := space.Factor{Kind: space.Numeric, Levels: []space.Level{{Name: "slow", Low: -1.5, High: 2}, {Name: "[2,3.0)", Low: 2, High: 3}, {Name: "[5,7)", Low: 5, High: 7}, {Name: "x", Low: 7, High: 8}}}
	if got := odd.Spell(space.Predicate{Run: 1}); got != "[-1.5,3.0)" {
		t.Errorf("spelt %q", got)
	}
	if got := odd.Spell(space.Predicate{Level: 1, Run: 2}); got != "[2,8)" {
		t.Errorf("spelt %q", got)
	}
}

// A slice has runs where there is an order, never of all levels, and never of
// levels at which another of its factors is absent.
func TestRunsAreValidated(t *testing.T) {
	s := looptest.Weather()
	for text, slice := range map[string]space.Slice{
		"":                                {{Factor: 1, Level: 1, Run: 2}, {Factor: 2, Level: 0, Run: 3}},
		"have no order":                   {{Factor: 0, Level: 1, Run: 1}},
		"is every level":                  {{Factor: 1, Level: 0, Run: 4}},
		"does not have 3 levels starting": {{Factor: 1, Level: 3, Run: 2}},
		"does not have 0 levels starting": {{Factor: 1, Level: 3, Run: -1}},
		`"spray" is absent there`:         {{Factor: 1, Level: 0, Run: 2}, {Factor: 3, Level: 0}},
	} {
		err := s.ValidateSlice("slice", slice)
		if (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
			t.Errorf("%v: %v, want %q", slice, err, text)
		}
	}

	if err := s.ValidateSlice("slice", space.Slice{{Factor: 1, Level: 2, Run: 1}, {Factor: 3, Level: 0, Run: 1}}); err != nil {
		t.Errorf("partly present: %v", err)
	}

	// Levels that are named as runs of others: what could be misread is no slice.
	s.Factors[1].Levels[4].Name = "none..1..5"
	if err := s.ValidateSlice("slice", space.Slice{{Factor: 1, Level: 0, Run: 2}}); err == nil || !strings.Contains(err.Error(), "more than one range") {
		t.Errorf("a run reads as a level: %v", err)
	}
}

// Within is that whatever matches the one matches the other, Spell is what Predicate
// reads, and compare is an order in which only equal slices are equal.
func TestRunsEqualTheirTwin(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 4, 5)
		a, b := looptest.DrawSlice(t, s, 3), looptest.DrawSlice(t, s, 2)
		if rapid.Bool().Draw(t, "inside") {
			b = nil
			for _, p := range a {
				if rapid.Bool().Draw(t, "keep") {
					if rapid.Bool().Draw(t, "widen") && p.Level > 0 {
						p.Level, p.Run = p.Level-1, p.Run+1
					}
					b = append(b, p)
				}
			}
		}

		inside := true
		for _, q := range b {
			for l := range s.Factors[q.Factor].Levels {
				p := a.Of(q.Factor)
				inside = inside && p != nil && (!looptest.InSlice(space.Slice{*p}, at1(q.Factor, l)) || looptest.InSlice(space.Slice{q}, at1(q.Factor, l)))
			}
		}

		if a.Within(b) != inside {
			t.Fatalf("%v within %v: %v", a, b, a.Within(b))
		}
		if a.Within(b) && !a.Equal(b) && space.CompareNarrowFirst(a, b) >= 0 {
			t.Fatalf("%v lies within %v, and does not come before it", a, b)
		}
		if (space.CompareSlices(a, b) == 0) != a.Equal(b) || space.CompareSlices(a, b) > 0 != (space.CompareSlices(b, a) < 0) {
			t.Fatalf("%v and %v: %d and %d", a, b, space.CompareSlices(a, b), space.CompareSlices(b, a))
		}

		for _, p := range a {
			if back, err := s.Predicate("", p.Factor, s.Factors[p.Factor].Spell(p)); err != nil || back != p {
				t.Fatalf("%v is spelt %q, which reads %v, %v", p, s.Factors[p.Factor].Spell(p), back, err)
			}
		}
	})
}

// at1 is codes in which only one factor has a level.
func at1(factor, level int) []space.Code {
	codes := slices.Repeat([]space.Code{space.Unknown}, factor+1)
	codes[factor] = space.Code(level)
	return codes
}

// Draws from a run have its levels in the base's proportions, exactly matching its density.
func TestRunKeepsTheProportionsOfTheBase(t *testing.T) {
	s := looptest.Weather()
	for l, share := range []float64{.4, .3, .15, .1, .05} {
		s.Factors[1].Levels[l].Target = share
	}

	slice := space.Slice{{Factor: 1, Level: 1, Run: 2}}
	scenarios, err := s.Draw(slice, 11_000, 7)
	if err != nil {
		t.Fatal(err)
	}

	counts := make([]int, 5)
	for _, x := range scenarios {
		counts[x.Codes[1]]++
	}

	for l, want := range []int{0, 6000, 3000, 2000, 0} {
		if off := counts[l] - want; off < -3 || off > 3 {
			t.Errorf("level %d has %d of 11,000, want %d", l, counts[l], want)
		}
	}
	mass, err := s.Mass(slice)
	if err != nil || math.Abs(mass-.55) > 1e-9 {
		t.Errorf("mass %v, %v", mass, err)
	}
}
