package statistics

import (
	"math/rand/v2"
	"testing"
)

// In at most one of so many streams as the bound says is there ever a moment at which it is so small.
func TestStrayHoldsAtAllTimes(t *testing.T) {
	const planned, streams, least = 200, 4000, .05
	if never := Stray(planned, planned, .05, planned); never > 1e-200 {
		t.Errorf("a level of one in twenty is all that is seen, which is said to happen in %v", never)
	}

	for _, p := range []float64{.05, .4, .9} {
		r := rand.New(rand.NewPCG(1, uint64(100*p)))
		var enough [3*planned + 1]float64 // successes that are too many, by draws
		for n := range enough {
			for enough[n] = float64(n) * p; enough[n] <= float64(n) && Stray(enough[n], float64(n), p, planned) > least; {
				enough[n] = float64(int(enough[n]) + 1)
			}
		}

		strayed := 0
		for range streams {
			successes := 0.0
			for n := 1; n < len(enough); n++ {
				if r.Float64() < p {
					successes++
				}
				if successes > 0 && successes >= enough[n] {
					strayed++
					break
				}
			}
		}

		if rate := float64(strayed) / streams; rate > least || rate < least/10 {
			t.Errorf("p = %v: %v of the streams stray by what is said to happen in %v", p, rate, least)
		}
	}
}
