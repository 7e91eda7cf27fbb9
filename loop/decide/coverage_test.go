package decide

import (
	"errors"
	"math"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/invalid"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// Rounds with a coverage cover what can be covered, a round's share at a time, and
// then ask for nothing more; counts are exact, shares sum to one, protected slices
// keep theirs, and the density of every sample is that of the mixture it was drawn
// from (I4, I9).
func TestCoverageOfRounds(t *testing.T) {
	s := looptest.Shapes()
	glare := looptest.Slice(t, s, "light", "glare")
	s.Protected = []space.Protected{{Slice: glare, Share: .25}}
	p := policy()
	p.Coverage.Order = 2

	for _, by := range []string{"", "shape"} {
		var previous *space.Round
		counts, err := newCombinationCounts(s, 2, nil)
		if err != nil {
			t.Fatal(err)
		}

		covered := 0
		for number := 1; number <= 20 && covered == 0; number++ {
			r, err := Decide(s, p, previous, nil, space.Budget{Campaign: "c", Number: number, Train: 200, QuotaBy: by, Evaluation: space.EvaluationPlan{Mixture: 100}}, 5)
			if err != nil {
				t.Fatal(err)
			}

			sampler, err := space.NewSampler(s, &r)
			if err != nil {
				t.Fatal(err)
			}

			var share, rows uint64
			protected := 0.0
			for i := range r.Components {
				c := &r.Components[i]
				if c.Domain != sample.Train {
					continue
				}

				share += c.Share
				rows += uint64(len(c.Cover))
				for index := range c.Quota {
					x, err := sampler.Scenario(sample.Train, c.Number, index)
					if err != nil {
						t.Fatal(err)
					}
					if len(c.Cover) > 0 && !c.Cover[index].Matches(x.Codes) {
						t.Fatalf("sample %d is not of %s", index, s.Describe(c.Cover[index]))
					}
					if c.By != nil && x.Codes[c.By.Factor] != space.Code(c.By.Level) {
						t.Fatal("a sample is not of its quota")
					}
					if w := sampler.Weight(sample.Train, c.Number, x.Codes); !(w > 0) || math.IsInf(w, 0) {
						t.Fatalf("a weight of %v", w)
					}
					counts.add(x.Codes)
				}

				switch {
				case len(c.Cover) > 0:
					if c.Quota != uint64(len(c.Cover)) || c.Reason == nil || c.Reason.Sentence == "" {
						t.Fatalf("%d samples of %d rows, because of %+v", c.Quota, len(c.Cover), c.Reason)
					}
				case c.Slice.Equal(glare):
					protected += float64(c.Share) / space.Whole
				case len(c.Slice) == 0:
					protected += float64(c.Share) / space.Whole * space.LevelShare(r.Base[3], 4)
				}
			}

			if share != space.Whole || r.Quota(sample.Train) != 200 || rows > 10 {
				t.Fatalf("round %d: %d of 2^32, %d samples, %d rows", number, share, r.Quota(sample.Train), rows)
			}
			if by == "" && protected < .25-1e-8 {
				t.Fatalf("round %d: the protected slice has %v", number, protected)
			}
			if got := r.Memory.Covered; got == nil || len(got.Counts) != (len(counts.count)+1)/2 {
				t.Fatalf("round %d remembers %+v", number, got)
			}
			if rows == 0 {
				covered = number
			}
			previous = &r
		}

		if covered < 3 {
			t.Errorf("quota by %q: nothing was asked for from round %d on", by, covered)
		}

		// Only the combinations that foliage forbids, below and above, may lack samples.
		if lacking := counts.numUncovered(5); lacking > 6 {
			t.Errorf("quota by %q: %d combinations lack samples after %d rounds", by, lacking, covered)
		}
	}
}

// A coverage is drawn from with the very density that it says.
func TestCoverageDensity(t *testing.T) {
	drawn := 0
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawSpace(t, 4, 3)
		c, err := newCombinationCounts(s, 1, nil)
		if err != nil {
			t.Fatal(err)
		}

		base := space.BaseMarginals(s, .3)
		rows, err := c.coveringArray(space.NewFeasibility(s), base, 2, 6, -1)
		if err != nil {
			t.Fatal(err)
		}
		if len(rows) == 0 {
			return
		}

		drawn++
		r := &space.Round{Campaign: "c", Number: 1, Base: base, Target: base,
			Components: []space.Component{{Over: space.OverBase, Cover: rows, Share: space.Whole, Quota: uint64(len(rows))}}}
		sampler, err := space.NewSampler(s, r)
		if err != nil {
			t.Fatal(err)
		}

		total := 0.0
		for _, x := range looptest.Enumerate(s, base) {
			if space.Feasible(s, x.Codes) {
				total += sampler.Density(x.Codes)
			}
		}
		if math.Abs(total-1) > 1e-6 {
			t.Fatalf("the density sums to %v", total)
		}
	})

	if drawn < 10 {
		t.Errorf("only %d spaces had anything to cover", drawn)
	}
}

func TestCoverageRefusals(t *testing.T) {
	var refused *invalid.Error
	for field, c := range map[string]Coverage{
		"coverage.order":      {Order: 4, Samples: 5, Share: .1},
		"coverage.samples":    {Order: 2, Samples: 15, Share: .1},
		"coverage.share":      {Order: 2, Samples: 5, Share: math.NaN()},
		"coverage.factors[1]": {Order: 2, Samples: 5, Share: .1, Factors: []string{"a", "a"}},
	} {
		p := policy()
		p.Coverage = c
		if err := p.Validate(); !errors.As(err, &refused) || refused.Field != field {
			t.Errorf("%s: %v", field, err)
		}
	}

	p := policy()
	p.Coverage = Coverage{}
	if err := p.Validate(); err != nil {
		t.Errorf("a policy that was written before there was coverage: %v", err)
	}
	p.Coverage = Coverage{Order: 2, Samples: 5, Share: .1, Factors: []string{"light", "pose"}}
	if _, err := Decide(looptest.Shapes(), p, nil, nil, space.Budget{Campaign: "c", Number: 1, Train: 100}, 1); !errors.As(err, &refused) || refused.Field != "coverage.factors" {
		t.Errorf("a factor that the space has not: %v", err)
	}
}

// Coverage must not take samples from a slice for which the base alone was sufficient before.
func TestCoverageBesideAProtectedSliceOfTheBase(t *testing.T) {
	t.Parallel()
	s := looptest.Shapes()
	glare := looptest.Slice(t, s, "light", "glare")
	p := policy()
	p.Coverage.Order = 2
	base, err := space.NewFeasibility(s).Mass(space.BaseMarginals(s, p.Floor), glare)
	if err != nil {
		t.Fatal(err)
	}

	s.Protected = []space.Protected{{Slice: glare, Share: base - 1e-4}}
	r, err := Decide(s, p, nil, nil, space.Budget{Campaign: "c", Number: 1, Train: 1000}, 1)
	if err != nil {
		t.Fatal(err)
	}

	checkFloors(t, s, &r, 1e-8)
	if boostOf(&r, glare) == nil {
		t.Error("the protected slice has no component, and less than its share")
	}

	for _, note := range r.Notes {
		if strings.Contains(note, "without a component") {
			t.Errorf("it has one, but: %s", note)
		}
	}
}

// A coverage has exactly its samples' share, and a pin exactly its own, in shares
// and in samples, however little they leave.
func TestCoverageBesidePins(t *testing.T) {
	t.Parallel()
	const train = 10_000
	for _, pinned := range []float64{.3, .64, .998} {
		for _, protected := range []float64{0, .2} {
			if pinned+protected > .85 && protected > 0 {
				continue
			}

			s := looptest.Shapes()
			s.Factors = s.Factors[:7] // every scenario is looked at
			if protected > 0 {
				s.Protected = []space.Protected{{Slice: looptest.Slice(t, s, "light", "low"), Share: protected}}
			}

			p := policy()
			if pinned > .9 {
				p.Shares.Base = .001
			}

			p.Coverage.Order = 2
			p.Pins = []space.Override{{Slice: map[string]string{"light": "glare"}, Share: pinned}}

			var previous *space.Round
			for number := 1; number <= 3; number++ {
				r, err := Decide(s, p, previous, nil, space.Budget{Campaign: "c", Number: number, Train: train}, 1)
				if err != nil {
					t.Fatal(err)
				}

				previous = &r
				if number != 2 { // it looks at every scenario
					checkFloors(t, s, &r, 1e-8)
				}
				pin := boostOf(&r, looptest.Slice(t, s, "light", "glare"))
				if got := float64(pin.Share) / space.Whole; math.Abs(got-pinned) > 1e-8 || math.Abs(float64(pin.Quota)-float64(train)*pinned) > 1 {
					t.Errorf("pinned at %v: %v and %d samples", pinned, got, pin.Quota)
				}

				covering := false
				for _, c := range r.Components {
					if rows := len(c.Cover); rows > 0 {
						covering = true
						if got := float64(c.Share) / space.Whole; math.Abs(got-float64(rows)/float64(train)) > 1e-8 {
							t.Errorf("pinned at %v, protected at %v: %d rows of coverage have a share of %v", pinned, protected, rows, got)
						}
					}
				}

				if number == 1 && !covering {
					t.Errorf("pinned at %v: no coverage", pinned)
				}
			}
		}
	}
}

// A round that is too small for coverage does not make the next one forget.
func TestCoverageOutlivesASmallRound(t *testing.T) {
	s, p := looptest.Shapes(), policy()
	p.Coverage.Order = 2

	var previous *space.Round
	for number, train := range []uint64{1000, 5, 0, 5} {
		r, err := Decide(s, p, previous, nil, space.Budget{Campaign: "c", Number: number + 1, Train: train}, 1)
		if err != nil {
			t.Fatal(err)
		}
		if number > 0 && (r.Memory.Covered == nil || strings.Trim(string(r.Memory.Covered.Counts), "\x00") == "") {
			t.Errorf("round %d has forgotten what was covered", number+1)
		}
		previous = &r
	}
}

// Rows over very many factors are less likely than any slice; each has its level of
// quota_by all the same, and every sample a weight (C6).
func TestCoverageOfVeryManyFactors(t *testing.T) {
	s := looptest.Wide(120, 0)
	last := len(s.Factors) - 1
	s.Constraints = []space.Constraint{{When: []space.LevelSet{{Factor: 0, Levels: []int{1}}, {Factor: last, Levels: []int{2}}}}}
	p := policy()
	p.Coverage = Coverage{Order: 1, Samples: 5, Share: .1}
	b := space.Budget{Campaign: "c", Number: 1, Train: 1000, QuotaBy: s.Factors[last].Name}
	r, err := Decide(s, p, nil, nil, b, 1)
	if err != nil {
		t.Fatal(err)
	}

	sampler, err := space.NewSampler(s, &r)
	if err != nil {
		t.Fatal(err)
	}

	rows := 0
	for i := range r.Components {
		c := &r.Components[i]
		rows += len(c.Cover)
		for index := range min(c.Quota, 5) {
			x, err := sampler.Scenario(sample.Train, c.Number, index)
			if err != nil {
				t.Fatal(err)
			}
			if w := sampler.Weight(sample.Train, c.Number, x.Codes); !(w > 0) || math.IsInf(w, 0) {
				t.Fatalf("a weight of %v", w)
			}
		}
	}

	if rows != 100 || r.Quota(sample.Train) != 1000 {
		t.Errorf("%d rows, %d samples", rows, r.Quota(sample.Train))
	}
}

// The samples of a search are not in the training set, so they cover nothing.
func TestCoverageStartsAnewAfterASearch(t *testing.T) {
	s := looptest.Shapes()
	p := policy()
	p.Coverage.Order = 1
	first, err := Decide(s, p, nil, nil, space.Budget{Number: 1, Train: 2000}, 5)
	if err != nil {
		t.Fatal(err)
	}

	for _, afterSearch := range []bool{false, true} {
		second, err := Decide(s, p, &first, nil, space.Budget{Number: 2, Train: 2000, AfterSearch: afterSearch}, 5)
		if err != nil {
			t.Fatal(err)
		}
		if covers := len(second.Components) > 1; covers != afterSearch {
			t.Errorf("after a search: %v; the round has a coverage component: %v", afterSearch, covers)
		}
	}
}
