package space_test

import (
	"errors"
	"math"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/invalid"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// Acceptance and masses equal those of an enumeration of the joint.
func TestAcceptanceEqualsItsTwin(t *testing.T) {
	for repetition := range 20 { // cheap, and rare combinations matter
		looptest.CheckAgain(t, repetition, func(t *rapid.T) {
			s := looptest.DrawSpace(t, 6, 4)
			marginals := space.BaseMarginals(s, rapid.SampledFrom([]float64{0, .2, 1}).Draw(t, "floor"))
			slice := looptest.DrawSlice(t, s, 3)
			want, inside := 0.0, 0.0
			for _, x := range looptest.Enumerate(s, marginals) {
				if got := space.Feasible(s, x.Codes); got != looptest.Allowed(s, x.Codes) {
					t.Fatalf("feasible(%v) = %v", x.Codes, got)
				}

				if looptest.Allowed(s, x.Codes) {
					want += x.P
					if slice.Matches(x.Codes) != looptest.InSlice(slice, x.Codes) {
						t.Fatalf("%s matches %v: %v", s.Describe(slice), x.Codes, slice.Matches(x.Codes))
					}
					if slice.Matches(x.Codes) {
						inside += x.P
					}
				}
			}

			got, err := space.NewFeasibility(s).Acceptance(marginals)
			if err != nil || !looptest.Near(got, want) {
				t.Fatalf("acceptance %v (%v), want %v", got, err, want)
			}

			mass, err := space.NewFeasibility(s).Mass(marginals, slice)
			if want == 0 {
				inside, want = 0, 1
			}
			if err != nil || math.Abs(mass-inside/want) > 1e-7 { // conditioning rounds to 32 bits
				t.Fatalf("mass of %s: %v (%v), want %v", s.Describe(slice), mass, err, inside/want)
			}
		})
	}
}

// Twenty factors of twenty levels under forty constraints cost next to nothing,
// whether the constraints make a chain or a star; and the chain's acceptance is
// that of a sum over pairs of neighbours.
func TestAcceptanceOfLargeSpaces(t *testing.T) {
	for name, tie := range map[string]func(i int) (int, int){
		"chain":          func(i int) (int, int) { return i, i + 1 },
		"star, hub last": func(i int) (int, int) { return i, 19 },
		"star, hub 0":    func(i int) (int, int) { return 0, i + 1 },
	} {
		t.Run(name, func(t *testing.T) {
			s := looptest.Chained(20, 20, tie)
			if err := s.Validate(); err != nil { // scenario by scenario it would not end
				t.Fatal(err)
			}
		})
	}

	s := looptest.Chained(20, 20, func(i int) (int, int) { return i, i + 1 })

	// ways[l] is the mass of the feasible prefixes that end in level l.
	ways := make([]float64, 20)
	for l := range ways {
		ways[l] = 1. / 20
	}

	for i := range 19 {
		next := make([]float64, 20)
		for a, p := range ways {
			for b := range next {
				codes := make([]space.Code, 20)
				for f := range codes {
					codes[f] = space.Unknown
				}
				codes[i], codes[i+1] = space.Code(a), space.Code(b)
				if space.JudgeConstraint(&s.Constraints[2*i], codes) != space.Violated && space.JudgeConstraint(&s.Constraints[2*i+1], codes) != space.Violated {
					next[b] += p / 20
				}
			}
		}
		ways = next
	}

	want := 0.0
	for _, p := range ways {
		want += p
	}
	got, err := space.NewFeasibility(s).Acceptance(space.TargetMarginals(s))
	if err != nil || math.Abs(got-want) > 1e-6 { // thresholds have 32 bits
		t.Errorf("acceptance %v (%v), want %v", got, err, want)
	}
}

// A space whose constraints are too coupled to compute is rejected promptly, never approximated.
func TestEntangledSpaceIsRefused(t *testing.T) {
	t.Parallel()
	s := looptest.Chained(40, 20, func(i int) (int, int) { return i, i + 1 })
	s.Constraints = nil
	for i := range 400 {
		a, b, c := int(sample.Mix64(uint64(i))%40), int(sample.Mix64(uint64(i)+1000)%40), int(sample.Mix64(uint64(i)+2000)%40)
		if a == b || b == c || a == c {
			continue
		}
		s.Constraints = append(s.Constraints, space.Constraint{When: []space.LevelSet{{a, []int{i % 20}}, {b, []int{(i + 7) % 20}}, {c, []int{(i + 11) % 20}}}})
	}

	err := s.Validate()
	var refused *invalid.Error
	if !errors.As(err, &refused) || refused.Field != "constraints" || refused.Remedy == "" {
		t.Fatalf("got %v, want a refusal of constraints", err)
	}
}

func TestInfeasibleSpaceIsRefused(t *testing.T) {
	for name, constraints := range map[string][]space.Constraint{
		"nothing left":       {{Then: []space.LevelSet{{0, []int{0}}}}, {When: []space.LevelSet{{0, []int{0}}}}},
		"both demanded":      {{Then: []space.LevelSet{{0, []int{0}}}}, {Then: []space.LevelSet{{0, []int{1, 2}}}}},
		"demanded of absent": {{Then: []space.LevelSet{{2, []int{0}}}}, {When: []space.LevelSet{{1, []int{1}}}}},
	} {
		s := looptest.Rig()
		s.Constraints = constraints
		if err := s.Validate(); err == nil || err.(*invalid.Error).Field != "constraints" {
			t.Errorf("%s: %v", name, err)
		}
	}

	s := looptest.Rig()
	s.Factors[1].Levels[0].Target, s.Factors[1].Levels[1].Target = .9999, .0001
	s.Constraints = []space.Constraint{{Then: []space.LevelSet{{1, []int{1}}}}}
	if err := s.Validate(); err == nil || err.(*invalid.Error).Field != "constraints" {
		t.Errorf("one in ten thousand of the target left: %v", err)
	}
}
