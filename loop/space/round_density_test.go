package space_test

import (
	"math"
	"math/big"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// A density matches exact arithmetic however small it is, and matches float64 bit for bit where that suffices.
func TestDensityEqualsItsTwins(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func() (d space.Density, exact *big.Float, plain float64) {
			d, exact, plain = space.Density{Scaled: 1}, big.NewFloat(1).SetPrec(2000), 1
			for range rapid.SampledFrom([]int{1, 5, 9, 30, 400}).Draw(t, "factors") {
				share := float64(rapid.Uint64Range(1, space.Whole).Draw(t, "share")) / space.Whole
				d, plain = d.Scale(share), plain*share
				exact.Mul(exact, big.NewFloat(share))
			}
			return d, exact, plain
		}
		a, exactA, plainA := draw()
		b, exactB, plainB := draw()
		check := func(what string, d space.Density, exact *big.Float, plain float64) {
			got := new(big.Float).SetMantExp(big.NewFloat(d.Scaled), -256*d.Shift)
			off, _ := new(big.Float).Quo(new(big.Float).Sub(got, exact), exact).Float64()
			if math.Abs(off) > 1e-13 {
				t.Fatalf("%s is %v, want %v", what, got, exact)
			}
			if plain > 1e-290 && d.Float64() != plain {
				t.Fatalf("%s is %v, want %v to the bit", what, d.Float64(), plain)
			}
		}
		check("a product", a.Mul(b), new(big.Float).Mul(exactA, exactB), plainA*plainB)
		check("a sum", a.Add(b), new(big.Float).Add(exactA, exactB), plainA+plainB)
		check("a sum", space.Density{}.Add(b).Add(space.Density{}), exactB, plainB)
		ratio, _ := new(big.Float).Quo(exactA, exactB).Float64()
		got := a.Div(b)
		if want := min(space.MaxDensityRatio, ratio); want > 1e-290 && math.Abs(got-want) > 1e-13*want || got > space.MaxDensityRatio {
			t.Fatalf("a quotient is %v, want %v", got, want)
		}

		if min(plainA, plainB) > 1e-290 && plainA/plainB < space.MaxDensityRatio && got != plainA/plainB {
			t.Fatalf("a quotient is %v, want %v to the bit", got, plainA/plainB)
		}
		if a.Div(space.Density{}) != 0 || (space.Density{}).Div(a) != 0 {
			t.Fatal("0 is in a quotient")
		}
	})
}

// Many densities at once are those of one after the other, to the bit; also where
// more factors depend on the class than a float64 could take.
func TestDensitiesAtOnce(t *testing.T) {
	mixed := 0
	check := func(t rapid.TB, s *space.Space, p *space.ComponentSampler, scenarios [][]space.Code) {
		t.Helper()
		if space.ClassShares(p) != nil {
			mixed++
		}
		for i, d := range p.Densities(scenarios) {
			if want := p.Density(scenarios[i]); d != want {
				t.Fatalf("%v has density %v, by itself %v", scenarios[i], d, want)
			}
		}
	}

	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 5, 4)
		for len(s.Classes) == 0 {
			s = looptest.DrawValid(t, 5, 4)
		}

		sampler, err := space.NewSampler(s, drawRound(t, s))
		if err != nil {
			t.Skip(err)
		}

		var scenarios [][]space.Code
		for _, x := range looptest.Enumerate(s, space.RoundOf(sampler).Base) {
			scenarios = append(scenarios, x.Codes)
		}
		for i := range space.ComponentSamplers(sampler) {
			check(t, s, &space.ComponentSamplers(sampler)[i], scenarios)
		}
	})

	for _, factors := range []int{3, 37, space.MaxFactors} {
		s := looptest.Wide(factors, 6)
		sampler, err := space.NewSampler(s, vectorRound(s, .2, space.Component{Share: space.Whole}))
		if err != nil {
			t.Fatal(err)
		}

		var scenarios [][]space.Code
		for index := range uint64(3*space.MixedBatchSize + 1) {
			x, err := sampler.Scenario(sample.Train, 0, index)
			if err != nil {
				t.Fatal(err)
			}
			scenarios = append(scenarios, x.Codes)
		}
		check(t, s, &space.ComponentSamplers(sampler)[0], scenarios)
	}

	if mixed < 10 {
		t.Errorf("only %d parts had classes", mixed)
	}
}
