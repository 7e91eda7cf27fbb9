package measure

import "strings"

// maxSecureCost is the share of throughput that TLS and tokens may cost.
const maxSecureCost = .05

// CompareWithPlain compares runs on a secure server with the plain runs that they alternated with. Its ratio is the
// mean of the pairs' ratios.
func CompareWithPlain(name, unit string, secure, plain []float64) Measure {
	ratios := make([]float64, min(len(secure), len(plain)))
	for i := range ratios {
		ratios[i] = secure[i] / plain[i]
	}

	value, _, _ := Interval(secure)
	baseline, _, _ := Interval(plain)
	ratio, lower, upper := Interval(ratios)
	m := Measure{
		Name:     name,
		Value:    value,
		Unit:     unit,
		Baseline: &baseline,
		Ratio:    &ratio,
		Note:     "with TLS and tokens; the baseline has neither",
	}.Within(lower, upper)
	if strings.HasSuffix(unit, "/s") { // only throughput has a goal
		m = m.WithGoal(ratio > 1-maxSecureCost, "above %.2f of the baseline", 1-maxSecureCost)
	}
	return m
}
