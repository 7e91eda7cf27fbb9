package statistics

import (
	"math"

	"gonum.org/v1/gonum/mathext"
	"gonum.org/v1/gonum/stat/combin"
)

// BinomialTail returns P(K >= k) for n trials with probability p. The regularised incomplete beta function
// I_p(k, n-k+1) extends it to real k and n. That function loses precision when the variance is in the
// millions, so the normal approximation is used there; down to a tail of 1e-9 the two differ by at most 4 %.
func BinomialTail(k, n, p float64) float64 {
	if k <= 0 {
		return 1
	}
	if variance := n * p * (1 - p); variance > 1e6 {
		return math.Erfc((k-.5-n*p)/math.Sqrt(2*variance)) / 2
	}
	return min(1, max(0, mathext.RegIncBeta(k, n-k+1, p)))
}

// NormalQuantile returns the z-score that a standard normal variable exceeds with probability p.
func NormalQuantile(p float64) float64 { return -mathext.NormalQuantile(max(p, 1e-300)) }

// StudentTail returns P(T >= x) for Student's t with the given degrees of freedom.
func StudentTail(x, df float64) float64 {
	tail := mathext.RegIncBeta(df/2, .5, df/(df+x*x)) / 2
	if x < 0 {
		return 1 - tail
	}
	return tail
}

// StudentQuantile returns the 97.5 % quantile of Student's t, from the first terms of the Cornish-Fisher
// expansion. It is accurate to 0.01 for 10 or more degrees of freedom. gonum's exact quantile takes tens of
// microseconds, which a long history would spend on each of its points.
func StudentQuantile(df float64) float64 {
	const z = 1.959963984540054
	return z + (z*z*z+z)/(4*df) + (5*z*z*z*z*z+16*z*z*z+3*z)/(96*df*df)
}

// Choose is the number of ways to choose k of n things: 0 if k exceeds n.
func Choose(n, k int) float64 {
	if k > n {
		return 0
	}
	return math.Round(combin.GeneralizedBinomial(float64(n), float64(k)))
}

// Ratio returns k/n, or 0 if n is 0.
func Ratio[T int64 | float64](k, n T) float64 {
	if n == 0 {
		return 0
	}
	return float64(k) / float64(n)
}
