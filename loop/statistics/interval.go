package statistics

import (
	"math"

	"gonum.org/v1/gonum/mathext"
)

// AlwaysValid returns the 95 % confidence sequence for a proportion, given k events in n rows. The error rate
// stays within 5 % even if the interval is checked after every row, which matters because campaigns check
// repeatedly. The limits are where the binomial mixture under a Beta(1/2, 1/2) prior is 20 times as likely as
// the proportion itself (Robbins 1970; Howard et al. 2021). Without rows it returns 0 and 1.
func AlwaysValid(k, n float64) (lower, upper float64) {
	k = min(max(k, 0), n)
	const a = .5
	const b = .5
	const alpha = .05
	logMixture := mathext.Lbeta(a+k, b+n-k) - mathext.Lbeta(a, b)
	excluded := func(p float64) bool {
		logLikelihood := 0.0
		if k > 0 {
			logLikelihood += k * math.Log(p)
		}
		if n-k > 0 {
			logLikelihood += (n - k) * math.Log1p(-p)
		}
		return logMixture-logLikelihood >= math.Log(1/alpha)
	}

	// Excluded values lie on either side of k/n, so bisection finds each limit.
	findLimit := func(outside, inside float64) float64 {
		if !excluded(outside) {
			return outside
		}

		for range 60 { // narrows the interval to 2^-60
			if middle := (outside + inside) / 2; excluded(middle) {
				outside = middle
			} else {
				inside = middle
			}
		}
		return inside
	}

	if n <= 0 {
		return 0, 1
	}
	return findLimit(0, k/n), findLimit(1, k/n)
}

// Wilson returns the 95 % Wilson score interval of a proportion (Wilson 1927).
func Wilson(k, n float64) (lower, upper float64) {
	if n == 0 {
		return 0, 1
	}
	const z = 1.959963984540054 // the standard normal's 97.5th percentile
	p := k / n
	centre := (p + z*z/(2*n)) / (1 + z*z/n)
	halfWidth := z / (1 + z*z/n) * math.Sqrt(p*(1-p)/n+z*z/(4*n*n))
	return max(0, centre-halfWidth), min(1, centre+halfWidth)
}

// OfVariance returns the 95 % confidence interval of a rate with an estimated variance. It is the Wilson
// interval for the sample size that has this variance. It uses Student's quantile, because a small effective
// sample also makes the variance uncertain (Dean and Pagano 2015 compare intervals for weighted proportions).
// effective is the effective sample size. It sets the degrees of freedom, and serves as the sample size if the variance
// is 0 or the rate is 0 or 1.
func OfVariance(rate, variance, effective float64) (lower, upper float64) {
	n := effective
	if bernoulliVariance := rate * (1 - rate); bernoulliVariance > 0 && variance > 0 {
		n = bernoulliVariance / variance
	}
	z := StudentQuantile(max(1, effective-1))
	centre := (rate + z*z/(2*n)) / (1 + z*z/n)
	halfWidth := z / (1 + z*z/n) * math.Sqrt(rate*(1-rate)/n+z*z/(4*n*n))
	return max(0, centre-halfWidth), min(1, centre+halfWidth)
}

// Beta returns the central 95 % interval of the beta distribution with the given mean and variance.
func Beta(mean, variance float64) (lower, upper float64) {
	concentration := mean*(1-mean)/variance - 1
	if !(concentration > 0) {
		return 0, 1
	}
	a := concentration * mean
	b := concentration * (1 - mean)
	if math.IsInf(concentration, 0) {
		return mean, mean
	}
	return mathext.InvRegIncBeta(a, b, .025), mathext.InvRegIncBeta(a, b, .975)
}

// AtMost returns the one-sided upper confidence limit of a rate (Clopper and Pearson 1934, extended to
// real-valued counts).
func AtMost(rate, n, confidence float64) float64 {
	k := rate * n
	if n <= 0 || k >= n {
		return 1
	}
	return mathext.InvRegIncBeta(k+1, n-k, confidence)
}

// Finite reports whether x is neither NaN nor infinite.
func Finite(x float64) bool { return !math.IsNaN(x) && !math.IsInf(x, 0) }
