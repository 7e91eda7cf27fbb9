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
	result, leaks := t.Screen()

	// A leak (columns that explain nearly all of the model's errors) may be where the model regressed. So screen again,
	// with its columns kept, and remember the warning to add to the findings that use them.
	warnings := make(map[string]string)
	for _, leak := range leaks {
		for _, name := range Names(t.Rows.Space, leak) {
			warnings[name] = " " + Warning(Names(t.Rows.Space, leak), leak)
		}
	}

	if len(leaks) > 0 {
		withLeaks := *t
		withLeaks.Requested = func(column string) bool { return warnings[column] != "" || t.Requested(column) }
		result, _ = withLeaks.Screen()
	}

	comparison, err := result.Searched.Compare(baseline, search)
	if err != nil {
		return result, err
	}

	result.Survey = comparison.Survey
	result.Comparison = &comparison

	result.Survey.Rate = comparison.Error
	result.Survey.Loss = isLoss(t.Rows.Error) || isLoss(baseline)
	for _, r := range comparison.Regressions {
		f := t.finding(result.Searched.Space, loop.Finding{
			Slice:     r.Slice,
			Rows:      r.Rows,
			Effective: r.Effective,
			Failures:  r.Error * float64(r.Rows),
			Rate:      r.Error,
			Q:         r.Q,
		}, Regression)
		f.Paired = &r.Paired

		f.Sentence = f.Name + " " + describePaired(r.Paired, result.Survey.Loss) + "."
		for _, p := range r.Slice {
			// Add the warnings of the slice's columns. Most have none, and the columns of one leak share theirs.
			if warning := warnings[f.Space.Factors[p.Factor].Name]; !strings.HasSuffix(f.Sentence, warning) {
				f.Sentence += warning
			}
		}
		result.Findings = append(result.Findings, f)
	}

	return result, result.reportUnknown(t, search)
}

// Overall returns a sentence that compares the model with the baseline over all rows.
func (result *Result) Overall() string {
	c := result.Comparison
	verdict := "The difference is not significant"
	switch {
	case c.P > .05:
	case c.Worse > c.Better:
		verdict = "It is worse than the baseline"
	default:
		verdict = "It is better than the baseline"
	}
	return fmt.Sprintf("Overall, the model %s. %s (sign test, p = %.2g).",
		describePaired(c.Paired, result.Survey.Loss), verdict, c.P)
}

func describePaired(p loop.Paired, loss bool) string {
	rates := fmt.Sprintf("fails in %s of %d rows, the baseline in %s",
		humanize.Percent(p.Error), p.Rows, humanize.Percent(p.Baseline))
	if loss {
		rates = fmt.Sprintf("has a mean loss of %.3g in %d rows, the baseline %.3g", p.Error, p.Rows, p.Baseline)
	}
	return fmt.Sprintf("%s: %d got worse and %d better", rates, p.Worse, p.Better)
}

func isLoss(errors []float64) bool {
	return slices.ContainsFunc(errors, func(e float64) bool { return e != 0 && e != 1 })
}
