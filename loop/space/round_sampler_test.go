package space_test

import (
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/invalid"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// drawRound makes a round of base, boosts, a probe, and evaluation components
// over a random space, without Decide; parts that cannot be drawn are left out.
func drawRound(t *rapid.T, s *space.Space) *space.Round {
	floor := rapid.SampledFrom([]float64{.2, 1}).Draw(t, "floor")
	x, base := space.NewFeasibility(s), space.BaseMarginals(s, floor)
	if accepted, _ := x.Acceptance(base); accepted < space.MinAcceptance {
		t.Skip("the base cannot be drawn")
	}

	components := []space.Component{{}}
	var weights = []float64{1}
	for range rapid.IntRange(0, 3).Draw(t, "boosts") {
		slice := looptest.DrawSlice(t, s, 3)
		if ok, _ := x.Drawable(base, slice); ok && s.ValidateSlice("", slice) == nil {
			components = append(components, space.Component{Slice: slice})
			weights = append(weights, rapid.Float64Range(.01, .5).Draw(t, "share"))
		}
	}

	for i, shares := 0, space.Quantise(weights); i < len(weights); i++ {
		components[i].Share = space.LevelMass(shares, i)
	}

	for _, c := range slices.Clone(components) {
		c.Domain, c.Source = sample.Evaluation, space.SourceMixture
		components = append(components, c)
	}
	components = append(components, space.Component{Domain: sample.Evaluation, Over: space.OverTarget, Source: space.SourceTarget, Share: space.Whole})
	return vectorRound(s, floor, components...)
}

// Densities are exact: over an enumeration of the feasible scenarios Σ q = 1,
// Σ π = 1, and E_q[w] = 1 for every set that is drawn from the mixture.
func TestDensitiesSumToOne(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 5, 4)
		r := drawRound(t, s)
		sampler, err := space.NewSampler(s, r)
		if err != nil {
			t.Fatal(err)
		}

		q, pi, w, e := 0.0, 0.0, 0.0, 0.0
		for _, x := range looptest.Enumerate(s, r.Base) {
			if !looptest.Allowed(s, x.Codes) {
				continue
			}
			d := sampler.Density(x.Codes)
			q += d
			pi += sampler.Target(x.Codes)
			w += d * sampler.Weight(sample.Train, 0, x.Codes)
			e += d * sampler.Weight(sample.Evaluation, 0, x.Codes)
		}

		if !looptest.Near(q, 1) || !looptest.Near(pi, 1) || !looptest.Near(w, 1) || !looptest.Near(e, 1) {
			t.Fatalf("Σq = %v, Σπ = %v, E[w] = %v, %v", q, pi, w, e)
		}
	})
}

// Drawn scenarios are feasible, complete, in their slice, and as frequent as their density says. Sticky factors change
// from each index drawn to the next.
func TestScenariosFollowTheirDensity(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 4, 3)
		r := drawRound(t, s)
		r.Seed = rapid.Uint64().Draw(t, "seed")
		sampler, err := space.NewSampler(s, r)
		if err != nil {
			t.Fatal(err)
		}

		all := looptest.Enumerate(s, r.Base)
		for i := range r.Components {
			c := &r.Components[i]
			const n = 2000
			stride := uint64(1)
			for f := range s.Factors {
				stride = max(stride, uint64(s.Factors[f].Sticky))
			}

			counts := make(map[string]int)
			for index := range uint64(n) {
				x, err := sampler.Scenario(c.Domain, c.Number, index*stride)
				if err != nil {
					t.Fatal(err)
				}
				if !looptest.Allowed(s, x.Codes) || !c.Fixed().Matches(x.Codes) {
					t.Fatalf("%s: drew %v", s.Describe(c.Slice), x.Codes)
				}

				for f, code := range x.Codes {
					present := true
					if when := s.Factors[f].When; when != nil {
						present = slices.Contains(when.Levels, int(x.Codes[when.Factor]))
					}
					if present && (int(code) >= len(s.Factors[f].Levels)) || !present && (code != space.Absent || x.Fractions[f] != 0) {
						t.Fatalf("factor %d is %d in %v", f, code, x.Codes)
					}
				}
				counts[looptest.Key(x.Codes)]++
			}

			seen := 0
			for _, x := range all {
				if !looptest.Allowed(s, x.Codes) {
					continue
				}
				p := space.ComponentSamplers(sampler)[i].Density(x.Codes).Float64()
				got := counts[looptest.Key(x.Codes)]
				seen += got
				if math.Abs(float64(got)-n*p) > 6*math.Sqrt(n*p*(1-p))+6 {
					t.Fatalf("%v was drawn %d times of %d, density %v", x.Codes, got, n, p)
				}
			}

			if seen != n {
				t.Fatalf("%d of %d draws are known scenarios", seen, n)
			}
		}
	})
}

// The weight of an evaluation set is of what that set was drawn from.
func TestWeightBySource(t *testing.T) {
	s := looptest.Shapes()
	metal := looptest.Slice(t, s, "background", "metal", "light", "low")
	r := vectorRound(s, .2,
		space.Component{Share: space.Whole / 2}, space.Component{Share: space.Whole / 2, Slice: metal},
		space.Component{Domain: sample.Probe, Slice: metal, Share: space.Whole},
		space.Component{Domain: sample.Evaluation, Over: space.OverTarget, Source: space.SourceTarget, Share: space.Whole},
		space.Component{Domain: sample.Evaluation, Source: space.SourceMixture, Share: space.Whole / 2},
		space.Component{Domain: sample.Evaluation, Over: space.OverTarget, Source: space.SourcePinned, Slice: metal, Share: space.Whole},
	)
	sampler, err := space.NewSampler(s, r)
	if err != nil {
		t.Fatal(err)
	}

	x, err := sampler.Scenario(sample.Train, 1, 7)
	if err != nil {
		t.Fatal(err)
	}
	mass, err := s.Mass(metal)
	if err != nil {
		t.Fatal(err)
	}

	pi, q := sampler.Target(x.Codes), sampler.Density(x.Codes)
	for _, test := range []struct {
		domain sample.Domain
		number int
		want   float64
	}{
		{sample.Train, 0, pi / q}, {sample.Train, 1, pi / q}, {sample.Probe, 0, pi / space.ComponentSamplers(sampler)[2].Density(x.Codes).Float64()},
		{sample.Evaluation, 0, 1}, {sample.Evaluation, 1, pi / q},
		// A pinned set is the target inside the slice, so w is the slice's mass.
		{sample.Evaluation, 2, mass}, {sample.Evaluation, 9, 0},
	} {
		if got := sampler.Weight(test.domain, test.number, x.Codes); !looptest.Near(got, test.want) {
			t.Errorf("%s %d: weight %v, want %v", test.domain, test.number, got, test.want)
		}
	}
}

func TestSamplerRefusals(t *testing.T) {
	s := looptest.Rig()
	good := func() *space.Round { return vectorRound(s, .2, space.Component{Share: space.Whole}) }
	for name, spoil := range map[string]func(r *space.Round){
		"marginals missing":      func(r *space.Round) { r.Base = r.Base[:2] },
		"marginal of other size": func(r *space.Round) { r.Target[0] = r.Target[1] },
		"marginal not monotone":  func(r *space.Round) { r.Base[0] = space.Marginal{9, 8, space.Whole} },
		"marginal not whole":     func(r *space.Round) { r.Base[0] = space.Marginal{1, 2, 3} },
		"unknown factor":         func(r *space.Round) { r.Components[0].Slice = space.Slice{{Factor: 99, Level: 0}} },
		"unknown level":          func(r *space.Round) { r.Components[0].Slice = space.Slice{{Factor: 0, Level: 99}} },
		"negative level":         func(r *space.Round) { r.Components[0].Slice = space.Slice{{Factor: 0, Level: -1}} },
		"impossible slice": func(r *space.Round) {
			r.Components[0].Slice = space.Slice{{Factor: 1, Level: 0}, {Factor: 2, Level: 0}}
		},
		"forbidden slice": func(r *space.Round) {
			r.Components[0].Slice = space.Slice{{Factor: 0, Level: 2}, {Factor: 4, Level: 0}}
		},
		"one number twice":        func(r *space.Round) { r.Components = append(r.Components, r.Components[0]) },
		"quota_by of other level": func(r *space.Round) { r.Components[0].By = &space.Predicate{Factor: 5, Level: 40} },
	} {
		r := good()
		spoil(r)
		if _, err := space.NewSampler(s, r); err == nil {
			t.Errorf("%s: accepted", name)
		} else if _, ok := err.(*invalid.Error); !ok {
			t.Errorf("%s: %v is not a refusal", name, err)
		}
	}

	sampler, err := space.NewSampler(s, good())
	if err != nil {
		t.Fatal(err)
	}

	for _, test := range []struct {
		domain sample.Domain
		number int
		index  uint64
		field  string
	}{{sample.Train, 1, 0, "component"}, {sample.Evaluation, 0, 0, "component"}, {sample.Train, -1, 0, "component"}, {sample.Train, 0, sample.MaxQuota, "index"}} {
		if _, err := sampler.Scenario(test.domain, test.number, test.index); err == nil || err.(*invalid.Error).Field != test.field {
			t.Errorf("%+v: %v", test, err)
		}
	}
}

func BenchmarkScenario(b *testing.B) {
	s := looptest.Shapes()
	sampler, err := space.NewSampler(s, vectorRound(s, .2, space.Component{Share: space.Whole}))
	if err != nil {
		b.Fatal(err)
	}

	b.ReportAllocs()
	for i := range b.N {
		if _, err := sampler.Scenario(sample.Train, 0, uint64(i)); err != nil {
			b.Fatal(err)
		}
	}
}
