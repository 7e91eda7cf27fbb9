package statistics

import "math"

// Stray tests whether a running count has strayed above its expectation. It returns a p-value for the excess
// successes - n·p after n trials, each with success probability p. planned is the number of trials that the caller
// expects to make in all.
//
// The p-value is anytime-valid: it holds however often it is checked. It bounds the probability that the count ever
// crosses this boundary:
//
//   - up to the planned number of trials, a constant excess
//   - after that, an excess that grows in proportion to the trials, times lateMargin
//
// Up to the planned number, the test is only slightly stricter than a single test at the end.
//
// It applies Lévy's maximal inequality twice: forwards up to the planned number, and backwards from infinity
// to it. The median of a binomial distribution is within 1 of its mean (Kaas and Buhrman 1980), as is that of
// a hypergeometric one (Siegel 2001). So at least half of the paths that ever reach the excess still have it,
// less 1, at the planned number.
func Stray(successes, n, p, planned float64) float64 {
	const lateMargin = 1.1
	if n <= 0 || p <= 0 || p >= 1 {
		return 1
	}

	// Find the constant excess of the boundary that passes through the observed count.
	excess := successes - n*p
	if n > planned {
		excess *= planned / n / lateMargin
	}

	// An excess within one standard deviation of the planned count is no evidence.
	if excess <= 0 || excess*excess < planned*p*(1-p) { // the common case
		return 1
	}

	// tail is the probability that the count at the planned number exceeds its mean by at least excess, less 1.
	tail := func(excess float64) float64 {
		if threshold := math.Ceil(planned*p+excess-1e-9) - 1; threshold <= planned {
			return BinomialTail(threshold, planned, p)
		}
		return 0
	}
	return min(1, 2*tail(excess)+2*tail(lateMargin*excess))
}
