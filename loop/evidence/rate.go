package evidence

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"hone/loop/space"
	"hone/loop/statistics"
)

// Grouped holds the sufficient statistics for a failure rate and its confidence interval over clustered rows.
// Each group contributes its n rows and k failures.
type Grouped struct {
	Groups     float64
	N, K       float64 // Σn, Σk
	NN, NK, KK float64 // Σn², Σnk, Σk²
}

// Rate returns the failure rate with a 95 % confidence interval. Groups are independent but rows within a
// group are not, so the interval uses the effective sample size implied by the between-group variance. With
// no rows the interval is [0, 1].
func (g Grouped) Rate() Interval {
	if g.N <= 0 {
		return Interval{Lower: 0, Expected: 0, Upper: 1}
	}
	p := g.K / g.N

	// The numerator expands Σ(k - p·n)², the groups' squared residuals. With the correction for few groups, this equals
	// the jackknife variance of Σk/Σn, up to terms of order 1/groups².
	variance := max(0, g.KK-2*p*g.NK+p*p*g.NN) / (g.N * g.N)
	if g.Groups > 1 {
		variance *= g.Groups / (g.Groups - 1)
	}

	// (Σn)²/Σn² is the effective number of groups (Kish).
	effectiveGroups := min(g.N, g.N*g.N/max(1, g.NN))
	return IntervalFromVariance(p, variance, effectiveGroups)
}

// Above returns the confidence interval of i minus other, two rates from independent samples (Newcombe 1998).
func (i Interval) Above(other Interval) Interval {
	d := i.Expected - other.Expected
	return Interval{
		Lower:    max(-1, d-math.Hypot(i.Expected-i.Lower, other.Upper-other.Expected)),
		Expected: d,
		Upper:    min(1, d+math.Hypot(i.Upper-i.Expected, other.Expected-other.Lower)),
	}
}

// Contrast returns the difference k/n - otherK/otherN with a 95 % confidence interval. It combines two Wilson
// score intervals (Newcombe 1998, method 10), which is valid for small samples and for proportions near 0 or
// 1. If either sample is empty, the interval is [-1, 1].
func Contrast(k, n, otherK, otherN float64) Interval {
	if n <= 0 || otherN <= 0 {
		return Interval{Expected: 0, Lower: -1, Upper: 1}
	}
	lower, upper := statistics.Wilson(k, n)
	otherLower, otherUpper := statistics.Wilson(otherK, otherN)
	return Interval{lower, k / n, upper}.Above(Interval{otherLower, otherK / otherN, otherUpper})
}

// IntervalFromVariance returns the 95 % confidence interval of a rate with known variance. effective is the effective
// sample size: see [statistics.OfVariance].
func IntervalFromVariance(rate, variance, effective float64) Interval {
	lower, upper := statistics.OfVariance(rate, variance, effective)
	return Interval{Lower: lower, Expected: rate, Upper: upper}
}

// Interval is a point estimate with lower and upper bounds. Functions that return an Interval document its
// confidence level.
type Interval struct {
	Lower    float64 `json:"lower"`
	Expected float64 `json:"expected"`
	Upper    float64 `json:"upper"`
}

// Proportion is a failure rate with its effective sample size.
type Proportion struct {
	Rate, Effective float64
}

// InDeployment estimates a model version's failure rate on a slice in deployment. from selects the objective
// and age the version; the empty slice matches all rows. Rows of a group count as one row, which is
// conservative. Probes are excluded, because they were drawn where failures are suspected.
func (e *Evidence) InDeployment(slice space.Slice, from, age uint8) Proportion {
	type stratumKey struct {
		source space.Source
		origin Origin
	}
	type cluster struct {
		stratumKey
		group uint32
	}

	// A stratum is the rows of one source and origin. Each stratum has its own effective sample size.
	strata := make(map[stratumKey]*Stratum)
	groupWeights := make(map[cluster]float64)
	for i := range e.Len() {
		if e.From[i] != from || e.Age[i] != age || e.Source[i] == space.SourceProbe || !MatchesLine(e, slice, i) {
			continue
		}

		key := stratumKey{e.Source[i], e.Origin[i]}
		if strata[key] == nil {
			strata[key] = new(Stratum)
		}

		weight, fails, squares := LineSums(e, i)
		if e.Group[i] != 0 {
			// A group counts as one row with its total weight, so its square must grow by (m+w)² - m², where m is
			// the group's weight so far and w the line's. Lines are in canonical order and
			// the map is never iterated, so the sum is deterministic.
			c := cluster{key, e.Group[i]}
			squares = weight * (2*groupWeights[c] + weight)
			groupWeights[c] += weight
		}
		strata[key].Add(weight, fails, squares)
	}

	// Pool the strata in a fixed order, so that the sum is bit-identical on every run.
	keys := slices.SortedFunc(maps.Keys(strata), func(a, b stratumKey) int {
		return cmp.Or(cmp.Compare(a.source, b.source), cmp.Compare(a.origin, b.origin))
	})
	var effectiveRows, failures float64
	for _, key := range keys {
		rows, fails := strata[key].effectiveCounts(1) // 1: no discount
		effectiveRows += rows
		failures += fails
	}

	if effectiveRows == 0 {
		return Proportion{}
	}
	return Proportion{Rate: min(failures, effectiveRows) / effectiveRows, Effective: effectiveRows}
}
