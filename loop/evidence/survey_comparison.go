package evidence

import (
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/space"
	"hone/loop/statistics"
)

// Paired summarises the errors of a model and a baseline on the same rows.
type Paired struct {
	Rows int
	// Error and Baseline are the failure rates or mean losses of the two.
	Error, Baseline float64
	// Worse and Better count the rows in which the model's error is above and below the baseline's.
	Worse, Better int
}

// Regression is a slice in which a model is worse than its baseline.
type Regression struct {
	Slice space.Slice
	Paired
	// Effective is the slice's effective sample size.
	Effective float64
	// Q is the smallest false discovery rate at which the slice is found.
	Q float64
}

// Comparison reports where a model is worse than a baseline on the same examples.
type Comparison struct {
	Paired
	// P is the two-sided p-value of the sign test over all rows, or all groups if rows have them.
	P           float64
	Regressions []Regression
	// Survey is the underlying search. Its errors are 1 where the model is worse, 0 where it is better and
	// 0.5 for ties.
	Survey Survey
}

// Compare finds the slices in which the rows' errors are above those of a baseline, which has
// an error for each row.
//
// A survey of the sign of the paired difference proposes slices. It assumes one variance for all
// rows, but both models flip more often on hard examples; and it compares with the other rows, in
// which the model may have improved. So a slice is reported only if the exact sign test (McNemar's
// test, for failures) of its own rows passes the same Benjamini-Hochberg threshold.
func (r *Rows) Compare(baseline []float64, search Search) (Comparison, error) {
	if len(baseline) != len(r.Error) {
		return Comparison{}, invalid.Errorf("baseline", "%d errors for %d rows", len(baseline), len(r.Error))
	}

	// Search the signs of the differences as if they were losses: see Comparison.Survey.
	signs := *r
	signs.Error = make([]float64, len(r.Error))
	signs.bounded = true

	for i, e := range r.Error {
		signs.Error[i] = .5
		if e > baseline[i] {
			signs.Error[i] = 1
		} else if e < baseline[i] {
			signs.Error[i] = 0
		}
	}

	survey, err := signs.Survey(search)
	if err != nil {
		return Comparison{}, err
	}

	// For the overall sign test, a group is worse or better by the majority of its rows.
	net := make([]float64, len(r.Error)) // indexed by group, or by row if there are no groups
	for row, sign := range signs.Error {
		group := row
		if r.Group != nil {
			group = int(r.Group[row])
		}
		net[group] += sign - .5
	}

	worse := 0.0
	better := 0.0
	for _, n := range net {
		if n > 0 {
			worse++
		} else if n < 0 {
			better++
		}
	}

	c := Comparison{
		Paired: r.paired(baseline, nil),
		Survey: survey,
		P:      min(1, 2*statistics.SignTest(max(worse, better), min(worse, better))),
	}

	// Confirm each proposed slice by the sign test of its own rows, in which ties do not count.
	for _, finding := range slices.Concat(survey.Findings, survey.Uncertain) {
		paired := r.paired(baseline, finding.Slice)
		effectiveShare := finding.Effective / float64(finding.Rows)

		// The sign test's p-value, on effective counts. As in Benjamini-Hochberg, q is that times the number of slices
		// tested, divided by the number of discoveries including this one.
		pValue := statistics.SignTest(effectiveShare*float64(paired.Worse), effectiveShare*float64(paired.Better))
		q := pValue * float64(lists.Sum(survey.Tested)) / float64(len(c.Regressions)+1)
		if paired.Worse > paired.Better && q <= search.FalseDiscovery {
			c.Regressions = append(c.Regressions, Regression{
				Slice:     finding.Slice,
				Paired:    paired,
				Effective: finding.Effective,
				Q:         max(q, finding.Q),
			})
		}
	}

	return c, nil
}

// paired compares the rows of a slice with the baseline. The empty slice has all rows.
func (r *Rows) paired(baseline []float64, slice space.Slice) (p Paired) {
	for i, e := range r.Error {
		if !lineInSlice(r.Codes, slice, i) {
			continue
		}

		p.Rows++
		p.Error += e
		p.Baseline += baseline[i]

		if e > baseline[i] {
			p.Worse++
		} else if e < baseline[i] {
			p.Better++
		}
	}

	p.Error = statistics.Ratio(p.Error, float64(p.Rows))
	p.Baseline = statistics.Ratio(p.Baseline, float64(p.Rows))
	return p
}
