package space_test

import (
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// A part's scenario list equals its enumeration, without duplicates. A part that is too large is not listed at all.
func TestListEqualsItsTwin(t *testing.T) {
	several := 0
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 5, 4)
		x, r := space.NewFeasibility(s), &space.Round{Base: space.BaseMarginals(s, rapid.SampledFrom([]float64{0, .2, 1}).Draw(t, "floor"))}
		p, err := space.NewComponentSampler(x, r, &space.Component{}, nil)
		if err != nil {
			t.Skip(err)
		}

		want := map[string]bool{}
		for _, x := range looptest.Enumerate(s, r.Base) {
			if x.P > 0 && looptest.Allowed(s, x.Codes) {
				want[looptest.Key(x.Codes)] = true
			}
		}

		listed := p.Enumerate(math.MaxInt)
		got := map[string]bool{}
		for _, codes := range listed {
			if p.Density(codes).Scaled == 0 {
				continue
			}
			if name := looptest.Key(codes); got[name] || !want[name] {
				t.Fatalf("%v is listed, and should not be, or is twice: %v", codes, want)
			} else {
				got[name] = true
			}
		}

		if len(got) != len(want) {
			t.Fatalf("%d scenarios are listed, want %d", len(got), len(want))
		}
		if len(want) > 1 {
			several++
		}
		if less := p.Enumerate(len(listed) - 1); less != nil {
			t.Fatalf("%d are listed where one fewer may be", len(less))
		}
		if slices.ContainsFunc(listed, func(codes []space.Code) bool { return !looptest.Allowed(s, codes) }) {
			t.Fatal("what is forbidden is listed")
		}
	})

	if several < 20 {
		t.Errorf("only %d spaces have several scenarios", several)
	}
}
