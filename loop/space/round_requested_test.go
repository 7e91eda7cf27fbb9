package space_test

import (
	"testing"

	"pgregory.net/rapid"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// A round's requested share of each level equals the level's share of its mixture.
func TestRequestedIsTheMixture(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 5, 4)
		r := drawRound(t, s)
		for i := range r.Components {
			r.Components[i].Quota = r.Components[i].Share
		}

		sampler, err := space.NewSampler(s, r)
		if err != nil {
			t.Fatal(err)
		}

		levels := s.EachLevel()
		got, err := sampler.Requested(levels)
		if err != nil {
			t.Fatal(err)
		}

		want := make([]float64, len(levels))
		for _, x := range looptest.Enumerate(s, r.Base) {
			if !looptest.Allowed(s, x.Codes) {
				continue
			}
			for i, slice := range levels {
				if slice.Matches(x.Codes) {
					want[i] += sampler.Density(x.Codes)
				}
			}
		}

		for i := range levels {
			if !looptest.Near(got[i]/space.Whole, want[i]) {
				t.Errorf("%s: %v of the mixture, not %v", s.Describe(levels[i]), got[i]/space.Whole, want[i])
			}
		}
	})
}

// Of a component with few samples it is what they are.
func TestRequestedOfFewSamples(t *testing.T) {
	s := driftSpace()
	r := vectorRound(s, 1, space.Component{Share: space.Whole})
	r.Components[0].Quota = 5
	sampler, err := space.NewSampler(s, r)
	if err != nil {
		t.Fatal(err)
	}

	got, err := sampler.Requested(s.EachLevel())
	if err != nil {
		t.Fatal(err)
	}

	sum := 0.0
	for _, n := range got[:len(s.Factors[0].Levels)] {
		if n != float64(int(n)) {
			t.Errorf("%v samples", n)
		}
		sum += n
	}

	if sum != 5 {
		t.Errorf("%v samples of 5", sum)
	}
}
