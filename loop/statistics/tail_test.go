package statistics

import (
	"math"
	"math/big"
	"testing"
)

// The tail continues the binomial to real numbers; at integers it is the exact
// sum.
func TestBinomialTail(t *testing.T) {
	exact := func(k, n int, p *big.Rat) float64 {
		q := new(big.Rat).Sub(big.NewRat(1, 1), p)
		sum := new(big.Rat)
		for i := k; i <= n; i++ {
			term := new(big.Rat).SetInt(new(big.Int).Binomial(int64(n), int64(i)))
			for range i {
				term.Mul(term, p)
			}
			for range n - i {
				term.Mul(term, q)
			}
			sum.Add(sum, term)
		}

		f, _ := sum.Float64()
		return f
	}

	for _, n := range []int{1, 2, 5, 12, 30, 80} {
		for k := 0; k <= n; k += 1 + n/9 {
			for _, p := range []*big.Rat{big.NewRat(1, 100), big.NewRat(1, 16), big.NewRat(1, 2), big.NewRat(19, 20)} {
				f, _ := p.Float64()
				got, want := BinomialTail(float64(k), float64(n), f), exact(k, n, p)
				if math.Abs(got-want) > 1e-10*want {
					t.Errorf("P(K >= %d | %d, %v) = %v, want %v", k, n, f, got, want)
				}
			}
		}
	}

	// Between integers it falls.
	for k := 1.; k < 11.75; k += .25 {
		if !(BinomialTail(k, 12, .1) > BinomialTail(k+.25, 12, .1)) {
			t.Errorf("the tail does not fall at %v", k)
		}
	}

	// Where the normal tail takes over, there is no step.
	for _, z := range []float64{0, 2.5, 4, 6} {
		below, above := .999e6/(.06*.94), 1.001e6/(.06*.94)
		a := BinomialTail(below*.06+.5+z*math.Sqrt(.999e6), below, .06)
		b := BinomialTail(above*.06+.5+z*math.Sqrt(1.001e6), above, .06)
		if math.Abs(a/b-1) > .04 {
			t.Errorf("at z = %v the tail steps from %v to %v", z, a, b)
		}
	}

	// However far out, it is a probability.
	for _, n := range []float64{1e6, 1e9, 1e12} {
		for _, rate := range []float64{1e-9, .06, .5, 1 - 1e-9} {
			for _, k := range []float64{1, n * rate, n*rate + 1, n * rate * 1.01, n} {
				if p := BinomialTail(min(k, n), n, rate); !(p >= 0 && p <= 1) {
					t.Errorf("P(K >= %v | %v, %v) = %v", k, n, rate, p)
				}
			}
		}
	}
}
