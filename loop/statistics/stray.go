package statistics

import "math"

// Stray returns an anytime-valid p-value for an excess of successes in n trials, each with success
// probability p. It bounds the probability that the count ever exceeds its expectation by as much as
// observed: by the same number up to the planned number of trials, and after that by a tenth more, as a
// fraction of the trials. The bound holds however often it is checked, and up to the planned number it is
// only slightly stricter than a single test at the end.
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
