package decision

import (
	"fmt"
	"math"
	"slices"

	"hone/bench/measure"
	"hone/loop"
)

// verdict is the result of verifying a finding.
type verdict struct {
	rank int
	// holds is true if the slice's failure rate is significantly above average on held-out rows.
	holds bool
	// repeated is the fraction of its rows that lie in higher-ranked findings.
	repeated float64
	// If the true rate is known, held and counted say whether the finding's interval and the naive Wilson interval
	// cover it. expected and surprising are the errors of the finding's estimate and of the observed rate.
	held, counted        bool
	expected, surprising float64
}

func (v *verdict) compare(f *loop.Finding, truth float64) {
	v.held = f.Lower <= truth && truth <= f.Upper
	lower, upper := wilson(f.Failures, float64(f.Rows))
	v.counted = lower <= truth && truth <= upper
	v.expected, v.surprising = f.Expected-truth, f.Rate-truth
}

// inside calls f with every row of a slice.
func inside(r *loop.Rows, slice loop.Slice, f func(i int)) {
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

// holds reports whether rows of a slice fail more than all of them do (p < .05).
func holds(r *loop.Rows, slice loop.Slice) bool {
	n, k, all := 0, 0.0, 0.0
	inside(r, slice, func(i int) { n, k = n+1, k+r.Error[i] })
	for _, e := range r.Error {
		all += e
	}
	return n > 0 && above(int(k), n, int(all), len(r.Error)) < .05
}

// above returns the probability of at least k failures among n rows drawn at random from all (Fisher's exact test,
// one-sided).
func above(k, n, fails, all int) float64 {
	choose := func(n, k int) float64 {
		a, _ := math.Lgamma(float64(n + 1))
		b, _ := math.Lgamma(float64(k + 1))
		c, _ := math.Lgamma(float64(n - k + 1))
		return a - b - c
	}
	p := 0.0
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
	centre, half := (p+z*z/(2*n))/(1+z*z/n), z/(1+z*z/n)*math.Sqrt(p*(1-p)/n+z*z/(4*n*n))
	return centre - half, centre + half
}

// share returns the fraction of verdicts that satisfy is. Its confidence interval is clustered by table, because the
// findings of one table are correlated.
func share(name string, tables [][]verdict, is func(v *verdict) bool) measure.Measure {
	n, k := 0.0, 0.0
	sums := make([][2]float64, len(tables))
	for i, t := range tables {
		for j := range t {
			sums[i][0]++
			if is(&t[j]) {
				sums[i][1]++
			}
		}
		n, k = n+sums[i][0], k+sums[i][1]
	}
	p, squares := k/n, 0.0
	for _, s := range sums {
		squares += (s[1] - p*s[0]) * (s[1] - p*s[0])
	}
	half := 1.96 * math.Sqrt(squares) / n
	return measure.Measure{Name: name, Value: p, Unit: "share"}.Share(p-half, p+half)
}

// heldUp reports the fraction of findings that replicate, the findings per table, and their overlap.
func heldUp(name string, seeds []uint64, tables [][]verdict) []measure.Measure {
	n := 0
	for _, t := range tables {
		n += len(t)
	}
	up := share(name+"/holds up", tables, func(v *verdict) bool { return v.holds })
	up.Note = "share of findings in 10,000 rows that fail more than average (p < .05) in 10,000 held-out rows"
	each := measure.Measure{Name: name + "/findings", Value: float64(n) / float64(len(tables)), Unit: "a table"}
	repeats := share(name+"/mostly repeats", tables, func(v *verdict) bool { return v.repeated > .5 })
	repeats.Note = "more than half of the rows lie in higher-ranked findings, which the finding states"
	out := []measure.Measure{up, each, repeats}
	for i := range out {
		out[i].Seeds = seeds
	}
	return out
}

// intervals reports the coverage of the confidence intervals, by the rank of the finding.
func intervals(name string, seeds []uint64, tables [][]verdict) []measure.Measure {
	var out []measure.Measure
	for _, r := range []struct{ from, to int }{{1, 1}, {2, 2}, {3, 3}, {4, 4}, {5, 5}, {6, 7}, {8, 99}, {1, 99}} {
		some := make([][]verdict, len(tables))
		n := 0
		for i, t := range tables {
			some[i] = slices.DeleteFunc(slices.Clone(t), func(v verdict) bool { return v.rank < r.from || v.rank > r.to })
			n += len(some[i])
		}
		if n == 0 {
			continue
		}
		rank := fmt.Sprintf("finding %d", r.from)
		switch {
		case r.to == 99 && r.from == 1:
			rank = "all"
		case r.to == 99:
			rank += " and later"
		case r.to > r.from:
			rank += fmt.Sprint(" and ", r.to)
		}
		held := share(name+"/"+rank+"/hold the truth", some, func(v *verdict) bool { return v.held })
		held.Note = "coverage of the true failure rate by Hone's 95 % confidence intervals"
		// Allow for the sampling error of a proportion of n.
		room := .02 + 1.96*math.Sqrt(.95*.05/float64(n))
		held = held.WithGoal(math.Abs(held.Value-.95) <= room, "0.93 to 0.97, but for chance")
		counted := share(name+"/"+rank+"/of counted rows", some, func(v *verdict) bool { return v.counted })
		counted.Note = "coverage by Wilson intervals of the searched rows, which ignore selection bias"
		out = append(out, held, counted)
		if rank == "all" {
			bias := func(what, note string, of func(v *verdict) float64) {
				sum := 0.0
				for _, t := range tables {
					for j := range t {
						sum += of(&t[j]) / float64(n)
					}
				}
				out = append(out, measure.Measure{Name: name + "/" + rank + "/" + what, Value: 100 * sum, Unit: "points", Note: note})
			}
			bias("expected too high by", "", func(v *verdict) float64 { return v.expected })
			bias("counted too high by", "", func(v *verdict) float64 { return v.surprising })
		}
	}
	for i := range out {
		out[i].Seeds = seeds
	}
	return out
}
