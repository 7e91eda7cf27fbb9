package decision

import (
	"fmt"
	"math"
	"slices"

	"hone/bench/measure"
	"hone/loop"
	"hone/loop/evidence"
)

// A finding is a slice of a table of outcomes that the search reports as failing more than average. This file checks
// findings against held-out rows, which the search has not seen, and against the true failure rates if they are known.

// verdict is the result of verifying a finding.
type verdict struct {
	rank int // among its table's findings, from 1
	// replicates is true if the slice's failure rate is significantly above average on held-out rows.
	replicates bool
	// repeated is the fraction of its rows that lie in higher-ranked findings.
	repeated float64
	// If the true rate is known, covered and wilsonCovered say whether the finding's interval and the naive Wilson
	// interval cover it. estimateError and observedError are the errors of the finding's estimate and of the observed
	// rate.
	covered, wilsonCovered       bool
	estimateError, observedError float64
}

// compare fills in the fields that need the slice's true failure rate.
func (v *verdict) compare(f *evidence.Finding, trueRate float64) {
	v.covered = f.Lower <= trueRate && trueRate <= f.Upper
	lower, upper := wilson(f.Failures, float64(f.Rows))
	v.wilsonCovered = lower <= trueRate && trueRate <= upper
	v.estimateError = f.Expected - trueRate
	v.observedError = f.Rate - trueRate
}

// forEachRow calls f with every row of a slice.
func forEachRow(r *evidence.Rows, slice loop.Slice, f func(i int)) {
	for i := range r.Error {
		in := true
		for _, p := range slice {
			in = in && p.Holds(r.Codes[p.Factor][i])
		}
		if in {
			f(i)
		}
	}
}

// replicates reports whether rows of a slice fail more than all of them do (p < .05).
func replicates(r *evidence.Rows, slice loop.Slice) bool {
	sliceRows := 0
	sliceFailures := 0.0
	allFailures := 0.0
	forEachRow(r, slice, func(i int) {
		sliceRows++
		sliceFailures += r.Error[i]
	})
	for _, e := range r.Error {
		allFailures += e
	}
	return sliceRows > 0 && fisherExact(int(sliceFailures), sliceRows, int(allFailures), len(r.Error)) < .05
}

// fisherExact returns the probability of at least k failures among n rows drawn at random from a table (Fisher's exact
// test, one-sided). all is the number of the table's rows, and fails that of its failures.
func fisherExact(k, n, fails, all int) float64 {
	// choose is the logarithm of the binomial coefficient.
	choose := func(n, k int) float64 {
		a, _ := math.Lgamma(float64(n + 1))
		b, _ := math.Lgamma(float64(k + 1))
		c, _ := math.Lgamma(float64(n - k + 1))
		return a - b - c
	}

	p := 0.0
	// Sum the upper tail of the hypergeometric distribution. Skip counts that need more successes than the table has.
	for ; k <= min(n, fails); k++ {
		if n-k <= all-fails {
			p += math.Exp(choose(fails, k) + choose(all-fails, n-k) - choose(all, n))
		}
	}
	return p
}

// wilson is the 95 % score interval of a proportion (Wilson 1927).
func wilson(k, n float64) (lower, upper float64) {
	const z = 1.96
	p := k / n
	centre := (p + z*z/(2*n)) / (1 + z*z/n)
	half := z / (1 + z*z/n) * math.Sqrt(p*(1-p)/n+z*z/(4*n*n))
	return centre - half, centre + half
}

// share returns the fraction of verdicts that satisfy predicate. Its confidence interval is clustered by table, because
// the findings of one table are correlated.
func share(name string, tables [][]verdict, predicate func(v *verdict) bool) measure.Measure {
	n := 0.0
	k := 0.0

	// n and k are the sums of these counts over the tables.
	counts := make([]struct{ all, satisfying float64 }, len(tables))
	for i, t := range tables {
		for j := range t {
			counts[i].all++
			if predicate(&t[j]) {
				counts[i].satisfying++
			}
		}
		n += counts[i].all
		k += counts[i].satisfying
	}

	p := k / n
	// The cluster-robust standard error of p is the root of the tables' squared residuals, divided by n.
	squares := 0.0
	for _, c := range counts {
		residual := c.satisfying - p*c.all
		squares += residual * residual
	}
	half := 1.96 * math.Sqrt(squares) / n
	return measure.Measure{Name: name, Value: p, Unit: "share"}.Share(p-half, p+half)
}

// replicationMeasures reports the fraction of findings that replicate, the findings per table, and their overlap.
func replicationMeasures(name string, seeds []uint64, tables [][]verdict) []measure.Measure {
	n := 0
	for _, t := range tables {
		n += len(t)
	}

	replicated := share(name+"/holds up", tables, func(v *verdict) bool { return v.replicates })
	replicated.Note = "share of findings in 10,000 rows that fail more than average (p < .05) in 10,000 held-out rows"
	perTable := measure.Measure{Name: name + "/findings", Value: float64(n) / float64(len(tables)), Unit: "per table"}
	repeats := share(name+"/mostly repeats", tables, func(v *verdict) bool { return v.repeated > .5 })
	repeats.Note = "more than half of the rows lie in higher-ranked findings, which the finding states"
	out := []measure.Measure{replicated, perTable, repeats}
	for i := range out {
		out[i].Seeds = seeds
	}
	return out
}

// intervals reports the coverage of the confidence intervals, by the rank of the finding.
func intervals(name string, seeds []uint64, tables [][]verdict) []measure.Measure {
	var out []measure.Measure

	const lastRank = 99 // more than any table has
	rankRanges := []struct{ from, to int }{{1, 1}, {2, 2}, {3, 3}, {4, 4}, {5, 5}, {6, 7}, {8, lastRank}, {1, lastRank}}
	for _, r := range rankRanges {
		atRank := make([][]verdict, len(tables))
		n := 0
		for i, t := range tables {
			atRank[i] = slices.DeleteFunc(slices.Clone(t), func(v verdict) bool {
				return v.rank < r.from || v.rank > r.to
			})
			n += len(atRank[i])
		}

		if n == 0 {
			continue
		}

		rank := fmt.Sprintf("finding %d", r.from)
		switch {
		case r.to == lastRank && r.from == 1:
			rank = "all"
		case r.to == lastRank:
			rank += " and later"
		case r.to > r.from:
			rank += fmt.Sprint(" and ", r.to)
		}

		coverage := share(name+"/"+rank+"/hold the truth", atRank, func(v *verdict) bool { return v.covered })
		coverage.Note = "coverage of the true failure rate by Hone's 95 % confidence intervals"

		// The goal is 0.95 ± 0.02, widened by the sampling error of a proportion of n.
		tolerance := .02 + 1.96*math.Sqrt(.95*.05/float64(n))
		coverage = coverage.WithGoal(math.Abs(coverage.Value-.95) <= tolerance, "0.93 to 0.97, but for chance")

		wilsonCoverage := share(name+"/"+rank+"/of counted rows", atRank, func(v *verdict) bool {
			return v.wilsonCovered
		})

		wilsonCoverage.Note = "coverage by Wilson intervals of the searched rows, which ignore selection bias"
		out = append(out, coverage, wilsonCoverage)

		// For all ranks together, also report the mean error of the two estimates of the failure rate.
		if rank == "all" {
			bias := func(what string, value func(v *verdict) float64) {
				sum := 0.0
				for _, t := range tables {
					for j := range t {
						sum += value(&t[j]) / float64(n)
					}
				}

				out = append(out, measure.Measure{
					Name:  name + "/" + rank + "/" + what,
					Value: 100 * sum,
					Unit:  "points",
				})
			}
			bias("expected too high by", func(v *verdict) float64 { return v.estimateError })
			bias("counted too high by", func(v *verdict) float64 { return v.observedError })
		}
	}

	for i := range out {
		out[i].Seeds = seeds
	}
	return out
}
