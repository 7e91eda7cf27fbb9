package statistics

import (
	"math"
	"math/rand/v2"
	"testing"

	"hone/tests/long"
)

// The interval is Wilson's, and never leaves [0, 1].
func TestWilson(t *testing.T) {
	for _, test := range []struct{ k, n, lower, upper float64 }{
		{1, 10, .0179, .4042}, {5, 10, .2366, .7634}, {0, 10, 0, .2775}, {10, 10, .7225, 1}, {81, 263, .2553, .3662}, {0, 0, 0, 1},
	} {
		lower, upper := Wilson(test.k, test.n)
		if math.Abs(lower-test.lower) > 5e-5 || math.Abs(upper-test.upper) > 5e-5 || lower < 0 || upper > 1 {
			t.Errorf("%v of %v: %v to %v, want %v to %v", test.k, test.n, lower, upper, test.lower, test.upper)
		}
	}
}

// The interval of a proportion holds however often one looks: over 40 looks at a
// growing sample, at most one run in twenty ever excludes the truth, where Wilson's
// does in one of five. It contains k/n and never leaves [0, 1].
func TestAlwaysValid(t *testing.T) {
	long.Medium(t)
	for _, test := range []struct{ k, n, lower, upper float64 }{
		{10, 20, .19, .81}, {25, 50, .28, .72}, {50, 500, .060, .154}, {0, 0, 0, 1}, {0, 10, 0, .377}, {10, 10, .623, 1}, {2.5, 7.25, .03, .83},
	} {
		lower, upper := AlwaysValid(test.k, test.n)
		if math.Abs(lower-test.lower) > .006 || math.Abs(upper-test.upper) > .006 || test.n > 0 && (lower > test.k/test.n || upper < test.k/test.n) {
			t.Errorf("%v of %v: %v to %v, want %v to %v", test.k, test.n, lower, upper, test.lower, test.upper)
		}
	}

	const runs, looks, every = 600, 40, 30
	for _, p := range []float64{.02, .1, .5} {
		missed, fixed := 0, 0
		random := rand.New(rand.NewPCG(1, 2))
		for range runs {
			k, out, outFixed := 0, false, false
			for n := 1; n <= looks*every; n++ {
				if random.Float64() < p {
					k++
				}
				if n%every == 0 {
					lower, upper := AlwaysValid(float64(k), float64(n))
					out = out || p < lower || p > upper
					lower, upper = Wilson(float64(k), float64(n))
					outFixed = outFixed || p < lower || p > upper
				}
			}

			if out {
				missed++
			}
			if outFixed {
				fixed++
			}
		}

		t.Logf("p = %v: %d of %d runs ever exclude it, %d by the fixed interval", p, missed, runs, fixed)
		if missed > runs/20 || fixed < runs/10 {
			t.Errorf("p = %v: %d of %d runs ever exclude it, %d by the fixed interval", p, missed, runs, fixed)
		}
	}
}
