package membership

import (
	"math"
	"slices"
	"sort"

	"gonum.org/v1/gonum/stat/distuv"
)

// FalsePositives is the false-positive rate at which attacks are compared.
const FalsePositives = 0.01

// The attacks.
const (
	// Nearest infers that a record with a sample near it is a member.
	Nearest = "nearest"
	// Rim does so too, but skips records with a sample inside the copy filter's radius. Those are not members, and
	// would otherwise use up the false positives, which hides copies that lie just outside the radius.
	Rim = "rim"
	// Hole infers that a record with a sample near it is not a member, because the filter would have rejected the
	// sample. Its positives are the holdout.
	Hole = "hole"
)

// Result is an attack's true-positive rate at [FalsePositives], with a 95 % confidence interval.
type Result struct {
	Attack             string
	Rate, Lower, Upper float64
}

// tail is the probability that the true rate lies beyond one end of the interval.
const tail = 0.025

// Audit returns the attack with the highest upper limit, and the rate and interval of the best attack. A ratio is +Inf
// if no sample is near the record. The copy filter rejects ratios below radius. Neither set may be empty.
func Audit(members, holdout []float64, radius float64) Result {
	sorted := func(ratios []float64, from float64) []float64 {
		out := slices.Clone(ratios)
		for i, x := range out {
			if x < from {
				out[i] = math.Inf(1)
			}
		}
		slices.Sort(out)
		return out
	}
	in, out := sorted(members, 0), sorted(holdout, 0)
	attacks := []struct {
		name                 string
		positives, negatives []float64
	}{{Nearest, in, out}, {Rim, sorted(members, radius), sorted(holdout, radius)}, {Hole, out, in}}
	var best Result
	for _, a := range attacks {
		// The lower limit holds for all attacks at once (Bonferroni). The upper limit need only hold for the best one.
		rate, lower, upper := truePositives(a.positives, a.negatives, tail/float64(len(attacks)))
		if upper > best.Upper {
			best.Attack, best.Upper = a.name, upper
		}
		best.Rate, best.Lower = max(best.Rate, rate), max(best.Lower, lower)
	}
	return best
}

// truePositives evaluates the attack that flags the lowest scores, given in ascending order. The threshold is itself
// estimated, so each limit spends half of its error probability on an order statistic of the negatives that brackets
// the true threshold, and half on a Clopper-Pearson limit for the positives below that.
func truePositives(positives, negatives []float64, lowerTail float64) (rate, lower, upper float64) {
	m, n := len(positives), len(negatives)
	below := func(x float64) int { return sort.SearchFloat64s(positives, x) }
	rate = float64(below(negatives[int(FalsePositives*float64(n))])) / float64(m)
	if rank := binomialQuantile(n, lowerTail/2); rank > 0 {
		lower = 1 - upperLimit(m-below(negatives[rank-1]), m, lowerTail/2)
	} else {
		// Even the lowest negative may be above the true threshold. An attacker can flag what is below it at random, just
		// often enough to stay within the false-positive rate.
		lower = (1 - upperLimit(m-below(negatives[0]), m, lowerTail/2)) * min(1, FalsePositives/upperLimit(0, n, lowerTail/2))
	}
	flagged := m
	if rank := upperRank(n); rank <= n {
		flagged = below(math.Nextafter(negatives[rank-1], math.Inf(1)))
	}
	return rate, lower, upperLimit(flagged, m, tail/2)
}

// upperRank is the 1-based rank among n negatives of a score that is at least the true threshold, except with
// probability tail/2.
func upperRank(n int) int { return binomialQuantile(n, 1-tail/2) + 1 }

// binomialQuantile is the p-quantile of the number of false positives among n negatives.
func binomialQuantile(n int, p float64) int {
	count := distuv.Binomial{N: float64(n), P: FalsePositives}
	return sort.Search(n, func(k int) bool { return count.CDF(float64(k)) >= p })
}

// upperLimit is the one-sided Clopper-Pearson limit for k of n.
func upperLimit(k, n int, alpha float64) float64 {
	if k >= n {
		return 1
	}
	return distuv.Beta{Alpha: float64(k + 1), Beta: float64(n - k)}.Quantile(1 - alpha)
}

// SmallestBound returns a bound that the upper limit stays within in about 99 of 100 audits with these numbers of
// records, if nothing leaks. A smaller bound would withhold harmless datasets by chance.
func SmallestBound(members, holdout int) float64 {
	oneWay := func(m, n int) float64 {
		rank := upperRank(n)
		if rank > n {
			return 1
		}
		// The number of positives below that negative is beta-binomial. It is skewed, hence 3.5 standard deviations.
		p := float64(rank) / float64(n+1)
		deviation := math.Sqrt(float64(m) * p * (1 - p) * float64(m+n+1) / float64(n+2))
		return upperLimit(int(math.Ceil(float64(m)*p+3.5*deviation)), m, tail/2)
	}
	return max(oneWay(members, holdout), oneWay(holdout, members))
}
