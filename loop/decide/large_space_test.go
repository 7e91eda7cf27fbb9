package decide

import (
	"fmt"
	"math"
	"testing"
	"time"

	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// woven is a space of 20 factors of 20 levels, under constraints between
// neighbours and each next factor given the one before, or all but a few given
// one of so many hidden classes.
func woven(classes int) *space.Space {
	s := looptest.Chained(20, 20, func(i int) (int, int) { return i, i + 1 })
	s.Constraints = s.Constraints[:20]
	shares := func(seed uint64, n int) []float64 {
		row, sum := make([]float64, n), 0.0
		for l := range row {
			row[l] = float64(1 + sample.Mix64(seed+uint64(l))%16)
			sum += row[l]
		}
		for l := range row {
			row[l] /= sum
		}
		return row
	}
	if classes > 0 {
		s.Classes = shares(7, classes)
	}

	for f := 1; f < len(s.Factors); f++ {
		g := &space.Given{Factor: f - 1}
		rows := 20
		if classes > 0 {
			if f%4 != 1 {
				continue
			}
			g.Factor, rows = space.Hidden, min(classes, 100)
		}

		for r := range rows {
			g.Rows = append(g.Rows, shares(uint64(1000*f+r), 20))
		}

		for l := range max(20, classes) {
			if g.Factor != space.Hidden && l == 20 || g.Factor == space.Hidden && l == classes {
				break
			}
			g.Of = append(g.Of, l%rows)
		}
		s.Factors[f].Given = g
		for l := range s.Factors[f].Levels {
			s.Factors[f].Levels[l].Target = 0
		}
	}

	return s
}

// A space of 1e26 scenarios costs no more than its factors, with given tables and
// with a mixture, too.
func TestWovenSpacesAreCheap(t *testing.T) {
	t.Parallel()
	for _, classes := range []int{0, 10, 1000} {
		s := woven(classes)
		start := time.Now()
		if err := s.Validate(); err != nil {
			t.Fatal(err)
		}
		if _, err := Decide(s, policy(), nil, sized(t, s, 3000, .1, map[string]float64{"f3=l1 f9=l2": .9}), space.Budget{Campaign: "c", Number: 1, Train: 1500}, 1); err != nil {
			t.Fatal(err)
		}
		t.Logf("%d classes: %v", classes, time.Since(start)) // scenario by scenario it would not end
	}
}

// BenchmarkDecideWoven: Decide's cost is in proportion to the factors and classes.
func BenchmarkDecideWoven(b *testing.B) {
	for _, classes := range []int{0, 10, 1000} {
		b.Run(fmt.Sprintf("classes=%d", classes), func(b *testing.B) {
			s := woven(classes)
			e := sized(b, s, 3000, .1, map[string]float64{"f3=l1 f9=l2": .9})
			for b.Loop() {
				if _, err := Decide(s, policy(), nil, e, space.Budget{Campaign: "c", Number: 1, Train: 1500}, 1); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// A table of 10,000 cells, the most there may be, costs next to nothing to check
// and to decide over.
func TestLargeTablesAreCheap(t *testing.T) {
	t.Parallel()
	s := looptest.Joint(space.MaxClasses)
	start := time.Now()
	if err := s.Validate(); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Census(); err != nil {
		t.Fatal(err)
	}

	p := policy()
	p.Shares.TrustRegion = .01 // the steps are compared with one another
	for _, share := range []float64{0, .5} {
		if share > 0 {
			// A curriculum has a density at each of thousands of points.
			s = looptest.Joint(looptest.Effort(space.MaxClasses/10, space.MaxClasses))
		}

		var previous *space.Round
		for number := 1; number <= 2; number++ {
			p.Curriculum.Share = share * float64(number)
			r, err := Decide(s, p, previous, sized(t, s, 3000, .1, map[string]float64{"f3=l1 f6=l2": .9}), space.Budget{Campaign: "c", Number: number, Train: 1500}, 1)
			if err != nil || len(r.Components) < 2 {
				t.Fatalf("%v, %d components", err, len(r.Components))
			}
			previous = &r
		}
	}
	t.Log(time.Since(start))
}

// A scenario of 256 factors is less likely than the least number there is. Its weight
// is a number all the same, the trust region holds (I9), and an estimate has as many
// rows as it has of a space of few factors.
func TestScenariosTooRareForANumber(t *testing.T) {
	t.Parallel()
	for _, classes := range []int{0, 4} {
		s, p := looptest.Wide(space.MaxFactors, classes), policy()
		if err := s.Validate(); err != nil {
			t.Fatal(err)
		}

		p.Shares.TrustRegion, p.Search.Order = .05, 1
		e := sized(t, s, 2500, .05, map[string]float64{"f0=l19": .9})
		var previous *space.Round
		for number := 1; number <= 2; number++ {
			if number == 2 {
				e = sized(t, s, 2500, .05, map[string]float64{"f3=l2": .9})
			}

			r, err := Decide(s, p, previous, e, space.Budget{Campaign: "c", Number: number, Train: 1500}, 1)
			if err != nil {
				t.Fatal(err)
			}

			r.Canonical() // panics on a NaN
			sampler, err := space.NewSampler(s, &r)
			if err != nil {
				t.Fatal(err)
			}
			if !(r.Effective > 1e-4) {
				t.Errorf("%d classes, round %d: a sample is worth %v", classes, number, r.Effective)
			}
			if number > 1 && (r.Step == 1 || math.Abs(r.KL-.05) > .001) {
				t.Errorf("%d classes, round %d: a step of %v, divergence %v", classes, number, r.Step, r.KL)
			}

			sum := 0.0
			for index := range uint64(400) {
				x, err := sampler.Scenario(sample.Train, 0, index)
				if err != nil {
					t.Fatal(err)
				}
				if q := sampler.Density(x.Codes); q > 1e-300 {
					t.Fatalf("a density of %v: the space is not wide enough to tell anything", q)
				}

				w := sampler.Weight(sample.Train, 0, x.Codes)
				if sum += w; !(w > 0) || math.IsInf(w, 0) {
					t.Fatalf("a weight of %v", w)
				}
			}

			outcomes, err := NewOffPolicy(s, e, []*space.Sampler{sampler})
			if err != nil {
				t.Fatal(err)
			}
			if rows := outcomes.pools[0].rows; rows.Used != 2500 {
				t.Errorf("%d classes: %+v", classes, rows)
			}
			previous = &r
		}
	}
}
