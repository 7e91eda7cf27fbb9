package space_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

func drawDerived(t *rapid.T, s *space.Space) space.Derived {
	d := space.Derived{Name: "label"}
	for l := range rapid.IntRange(1, 4).Draw(t, "label levels") {
		d.Levels = append(d.Levels, fmt.Sprint("v", l))
	}
	level := rapid.IntRange(0, len(d.Levels)-1)
	for range rapid.IntRange(1, 4).Draw(t, "rules") {
		d.Rules = append(d.Rules, space.DerivedRule{When: looptest.DrawSets(t, s, rapid.IntRange(1, 3).Draw(t, "sets")), Level: level.Draw(t, "level")})
	}
	d.Otherwise = level.Draw(t, "otherwise")
	return d
}

// naiveLabel is the level of the first rule that holds of a complete scenario.
func naiveLabel(d *space.Derived, codes []space.Code) space.Code {
	for _, rule := range d.Rules {
		holds := true
		for _, set := range rule.When {
			holds = holds && slices.Contains(set.Levels, int(codes[set.Factor]))
		}
		if holds {
			return space.Code(rule.Level)
		}
	}
	return space.Code(d.Otherwise)
}

// For a complete scenario, a label follows its rules. With unknown values it is the label of every completion, or else
// unknown. If only one rule depends on unknown values, the label is known exactly when all completions agree.
func TestDeriveEqualsItsTwin(t *testing.T) {
	known, unknown := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawSpace(t, 4, 3)
		s.Derived = []space.Derived{drawDerived(t, s), drawDerived(t, s)}
		all := looptest.Enumerate(s, space.BaseMarginals(s, 1))

		x := all[rapid.IntRange(0, len(all)-1).Draw(t, "scenario")].Codes
		for i, got := range s.Derive(x) {
			if want := naiveLabel(&s.Derived[i], x); got != want {
				t.Fatalf("label %d of %v is %d, want %d", i, x, got, want)
			}
		}

		seen := slices.Clone(x)
		for f := range seen {
			if rapid.Bool().Draw(t, "unknown") {
				seen[f] = space.Unknown
			}
		}

		for i, got := range s.Derive(seen) {
			possible := map[space.Code]bool{}
			for _, y := range all {
				if !slices.ContainsFunc([]int{0, 1, 2, 3}[:len(seen)], func(f int) bool { return seen[f] != space.Unknown && seen[f] != y.Codes[f] }) {
					possible[naiveLabel(&s.Derived[i], y.Codes)] = true
				}
			}

			if got == space.Unknown {
				unknown++
				if len(s.Derived[i].Levels) == 1 {
					t.Fatalf("label %d of %v is unknown, though it has but one level", i, seen)
				}
				continue
			}

			known++
			if len(possible) != 1 || !possible[got] {
				t.Fatalf("label %d of %v is %d, but may be %v", i, seen, got, possible)
			}
		}
	})

	if (known == 0 || unknown == 0) && !testing.Short() {
		t.Errorf("%d known and %d unknown labels", known, unknown)
	}
}

func TestDerive(t *testing.T) {
	s := looptest.Rig() // glove no|yes, glove_colour blue|black|red where yes, stripe where black|red
	s.Derived = []space.Derived{
		{Name: "hand", Levels: []string{"bare", "dark", "bright"}, Rules: []space.DerivedRule{
			{When: []space.LevelSet{{1, []int{0}}}, Level: 0}, {When: []space.LevelSet{{2, []int{1}}}, Level: 1}}, Otherwise: 2},
		{Name: "same", Levels: []string{"a", "b"}, Rules: []space.DerivedRule{
			{When: []space.LevelSet{{2, []int{0}}}, Level: 1}, {When: []space.LevelSet{{3, []int{1}}}, Level: 1}}, Otherwise: 1},
	}

	if err := s.Validate(); err != nil {
		t.Fatal(err)
	}

	for _, test := range []struct {
		glove, colour, stripe space.Code
		want                  []space.Code
	}{
		{0, space.Absent, space.Absent, []space.Code{0, 1}},
		{1, 0, space.Absent, []space.Code{2, 1}},
		{1, 1, 0, []space.Code{1, 1}},
		{1, space.Unknown, space.Unknown, []space.Code{space.Unknown, 1}},
		{space.Unknown, space.Unknown, space.Unknown, []space.Code{space.Unknown, 1}},
		{0, space.Unknown, space.Unknown, []space.Code{0, 1}},
		{space.Unknown, 1, 0, []space.Code{space.Unknown, 1}},
	} {
		if got := s.Derive([]space.Code{0, test.glove, test.colour, test.stripe, 0, 0}); !slices.Equal(got, test.want) {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}
