package membership

import (
	"math"
	"slices"
	"sort"

	"gonum.org/v1/gonum/stat/distuv"

	"hone/internal/lists"
)

// A record is a real example. The members are the records that the generator was trained on, and the holdout are
// records of the same kind that it has not seen. An attack tries to tell the two apart from the generated samples.
//
// An attack gives each record a score, and flags the records whose score is below a threshold. The records that it
// should flag are its positives, and the others its negatives. The threshold is set so that 1 % of the negatives are
// flagged; the share of the positives that is then flagged is the attack's true-positive rate. A rate near 1 % means
// that the attack does no better than chance. The copy filter is the gate that rejects samples too near to a member.

// FalsePositives is the false-positive rate at which attacks are compared.
const FalsePositives = 0.01

// The attacks. By the distance from a record to its nearest sample, they flag:
//
//	         0 ........ radius ........ far
//	Nearest  members    members
//	Rim                 members
//	Margin              members (ranked by Record.Margin)
//	Hole     holdout    holdout
const (
	// Nearest infers that a record with a sample near it is a member.
	Nearest = "nearest"
	// Rim does so too, but skips records with a sample inside the copy filter's radius. Those are not members, and
	// would otherwise use up the false positives, which hides copies that lie just outside the radius.
	Rim = "rim"
	// Margin is like Rim, but infers that a record is a member if a sample is much nearer to it than to any other
	// record. Noise moves a copy away from all records alike, so it hides the copy from Rim, but not from Margin.
	Margin = "margin"
	// Hole infers that a record with a sample near it is not a member, because the filter would have rejected the
	// sample. Its positives are the holdout.
	Hole = "hole"
)

// Record is what the attacks know about one record. Distances are in units of the record's distance to the nearest
// other member.
type Record struct {
	// Ratio is the distance to the nearest sample, in those units, or +Inf if no sample is near.
	Ratio float64
	// Margin is the most by which a sample's squared distance to every other record exceeds that to this one, or 0 if
	// this record is no sample's nearest.
	Margin float64
}

// Result is the true-positive rate at [FalsePositives] of the strongest attack, with a 95 % confidence interval. Which
// attack is truly the strongest is unknown, so Rate, Lower and Upper are each the maximum over all attacks: if every
// attack's rate is within its limits, the highest rate is within the highest limits. Attack is the one that gave Upper.
type Result struct {
	Attack             string
	Rate, Lower, Upper float64
}

// tail is the probability that the true rate lies beyond one end of the interval.
const tail = 0.025

// Audit runs all attacks. The copy filter rejects ratios below radius. Neither set may be empty.
func Audit(members, holdout []Record, radius float64) Result {
	// An attack flags the lowest scores, and never +Inf.
	neverFlagged := math.Inf(1)
	nearest := func(r Record) float64 { return r.Ratio }
	rim := func(r Record) float64 {
		if r.Ratio < radius {
			return neverFlagged
		}
		return r.Ratio
	}

	byMargin := func(r Record) float64 {
		if r.Ratio < radius || r.Margin == 0 {
			return neverFlagged
		}
		return -r.Margin
	}

	sorted := func(records []Record, score func(Record) float64) []float64 {
		scores := lists.Map(records, score)
		slices.Sort(scores)
		return scores
	}

	attacks := []struct {
		name                 string
		score                func(Record) float64
		positives, negatives []Record
	}{
		{Nearest, nearest, members, holdout},
		{Rim, rim, members, holdout},
		{Margin, byMargin, members, holdout},
		{Hole, nearest, holdout, members},
	}

	var best Result
	for _, a := range attacks {
		// The lower limit holds for all attacks at once (Bonferroni). The upper limit need only hold for the best one.
		lowerTail := tail / float64(len(attacks))
		rate, lower, upper := truePositives(sorted(a.positives, a.score), sorted(a.negatives, a.score), lowerTail)
		if upper > best.Upper {
			best.Attack = a.name
			best.Upper = upper
		}
		best.Rate = max(best.Rate, rate)
		best.Lower = max(best.Lower, lower)
	}
	return best
}

// truePositives evaluates the attack that flags the lowest scores, given in ascending order. With 1,000 negatives, the
// threshold is the 11th lowest, so that 10 are below it.
//
// That threshold is itself an estimate. So each limit spends half of its error probability on choosing a negative that
// lies beyond the true threshold, and half on a Clopper-Pearson limit for the positives below that negative.
func truePositives(positives, negatives []float64, lowerTail float64) (rate, lower, upper float64) {
	threshold := negatives[int(FalsePositives*float64(len(negatives)))]
	rate = float64(countBelow(positives, threshold)) / float64(len(positives))
	return rate, lowestRate(positives, negatives, lowerTail/2), highestRate(positives, negatives)
}

// countBelow counts the values of an ascending list that are below x.
var countBelow = sort.SearchFloat64s

// lowestRate is the lower limit of the rate, from a threshold that is almost surely too low. Each of its two steps errs
// with probability alpha.
func lowestRate(positives, negatives []float64, alpha float64) float64 {
	rank := binomialQuantile(len(negatives), alpha) // from 1; 0 if there are too few negatives for such a threshold
	missed := len(positives) - countBelow(positives, negatives[max(0, rank-1)])
	lower := 1 - upperLimit(missed, len(positives), alpha)
	if rank == 0 {
		// Even the lowest negative may be above the true threshold. An attacker can flag what is below it at random,
		// just often enough to stay within the false-positive rate.
		lower *= min(1, FalsePositives/upperLimit(0, len(negatives), alpha))
	}
	return lower
}

// highestRate is the upper limit of the rate, from a threshold that is almost surely too high. Ties count as flagged.
func highestRate(positives, negatives []float64) float64 {
	flagged := len(positives)
	if rank := upperRank(len(negatives)); rank <= len(negatives) {
		flagged = countBelow(positives, math.Nextafter(negatives[rank-1], math.Inf(1)))
	}
	return upperLimit(flagged, len(positives), tail/2)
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
	// oneWay is the bound for m positives and n negatives. The attack Hole swaps the roles of the two sets.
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
