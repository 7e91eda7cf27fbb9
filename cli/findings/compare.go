package findings

import (
	"fmt"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/loop"
)

// Compare finds the slices in which the model is worse than a baseline. baseline has the baseline's error for each row.
func Compare(t *Table, baseline []float64, search loop.Search) (Result, error) {
	a, leaks := t.Screen()
	// A column that explains the model's errors may be where it regressed, so it is searched.
	warnings := make(map[string]string)
	for _, leak := range leaks {
		for _, name := range Names(t.Rows.Space, leak) {
			warnings[name] = " " + Warning(Names(t.Rows.Space, leak), leak)
		}
	}
	if len(leaks) > 0 {
		withLeaks := *t
		withLeaks.Requested = func(column string) bool { return warnings[column] != "" || t.Requested(column) }
		a, _ = withLeaks.Screen()
	}
	c, err := a.Searched.Compare(baseline, search)
	if err != nil {
		return a, err
	}
	a.Survey, a.Comparison = c.Survey, &c
	a.Survey.Rate, a.Survey.Loss = c.Error, isLoss(t.Rows.Error) || isLoss(baseline)
	for _, r := range c.Regressions {
		f := t.finding(a.Searched.Space, loop.Finding{Slice: r.Slice, Rows: r.Rows, Effective: r.Effective, Failures: r.Error * float64(r.Rows), Rate: r.Error, Q: r.Q}, Regression)
		f.Paired, f.Sentence = &r.Paired, f.Name+" "+describePaired(r.Paired, a.Survey.Loss)+"."
		for _, p := range r.Slice {
			if warning := warnings[f.Space.Factors[p.Factor].Name]; !strings.HasSuffix(f.Sentence, warning) {
				f.Sentence += warning
			}
		}
		a.Findings = append(a.Findings, f)
	}
	return a, a.reportUnknown(t, search)
}

// Overall returns a sentence that compares the model with the baseline over all rows.
func (a *Result) Overall() string {
	c, verdict := a.Comparison, "The difference is not significant"
	switch {
	case c.P > .05:
	case c.Worse > c.Better:
		verdict = "It is worse than the baseline"
	default:
		verdict = "It is better than the baseline"
	}
	return fmt.Sprintf("Overall, the model %s. %s (sign test, p = %.2g).", describePaired(c.Paired, a.Survey.Loss), verdict, c.P)
}

func describePaired(p loop.Paired, loss bool) string {
	rates := fmt.Sprintf("fails in %s of %d rows, the baseline in %s", humanize.Percent(p.Error), p.Rows, humanize.Percent(p.Baseline))
	if loss {
		rates = fmt.Sprintf("has a mean loss of %.3g in %d rows, the baseline %.3g", p.Error, p.Rows, p.Baseline)
	}
	return fmt.Sprintf("%s: %d got worse and %d better", rates, p.Worse, p.Better)
}

func isLoss(errors []float64) bool {
	return slices.ContainsFunc(errors, func(e float64) bool { return e != 0 && e != 1 })
}
