package findings

import (
	"fmt"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/loop/evidence"
)

// Compare finds the slices in which the model is worse than a baseline. baseline has the baseline's error for each row:
// 1 for a failure and 0 for a success, or a loss.
func Compare(t *Table, baseline []float64, search evidence.Search) (Result, error) {
	// Screen excludes the columns that are unfit for searching, except those that are Requested. result.Searched has
	// the rows with the remaining columns.
	result, leaks := t.Screen()

	// A leak (columns that explain nearly all of the model's errors) may be where the model regressed. So screen again,
	// with its columns kept, and remember the warning to add to the findings that use them.
	warnings := make(map[string]string)
	for _, leak := range leaks {
		names := Names(t.Rows.Space, leak)
		for _, name := range names {
			warnings[name] = " " + Warning(names, leak)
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

	// Survey is the summary of the search. The Error of a comparison or regression is the model's mean error.
	result.Comparison = &comparison
	result.Survey = comparison.Survey
	result.Survey.Rate = comparison.Error
	result.Survey.Loss = isLoss(t.Rows.Error) || isLoss(baseline)

	for _, regression := range comparison.Regressions {
		finding := t.finding(result.Searched.Space, evidence.Finding{
			Slice:     regression.Slice,
			Rows:      regression.Rows,
			Effective: regression.Effective,
			Failures:  regression.Error * float64(regression.Rows),
			Rate:      regression.Error,
			Q:         regression.Q, // the q-value
		}, Regression)
		finding.Paired = &regression.Paired

		finding.Sentence = finding.Name + " " + describePaired(regression.Paired, result.Survey.Loss) + "."
		for _, predicate := range regression.Slice {
			// Add the warnings of the slice's columns. Most have none, and the columns of one leak share theirs.
			warning := warnings[finding.Space.Factors[predicate.Factor].Name]
			if !strings.HasSuffix(finding.Sentence, warning) {
				finding.Sentence += warning
			}
		}
		result.Findings = append(result.Findings, finding)
	}

	// Add the slices in which the error is missing or not finite.
	return result, result.reportUnknown(t, search)
}

// Overall returns a sentence that compares the model with the baseline over all rows.
func (result *Result) Overall() string {
	c := result.Comparison
	var verdict string
	switch {
	case c.P > .05:
		verdict = "The difference is not significant"
	case c.Worse > c.Better:
		verdict = "It is worse than the baseline"
	default:
		verdict = "It is better than the baseline"
	}
	return fmt.Sprintf("Overall, the model %s. %s (sign test, p = %.2g).",
		describePaired(c.Paired, result.Survey.Loss), verdict, c.P)
}

// describePaired compares the errors of the model and the baseline on the same rows, in a sentence without its subject.
func describePaired(p evidence.Paired, loss bool) string {
	rates := fmt.Sprintf("fails in %s of %d rows, the baseline in %s",
		humanize.Percent(p.Error), p.Rows, humanize.Percent(p.Baseline))
	if loss {
		rates = fmt.Sprintf("has a mean loss of %.3g in %d rows, the baseline %.3g", p.Error, p.Rows, p.Baseline)
	}
	return fmt.Sprintf("%s: %d got worse and %d better", rates, p.Worse, p.Better)
}

// isLoss reports whether errors are real-valued losses, rather than 1 for a failure and 0 for a success.
func isLoss(errors []float64) bool {
	return slices.ContainsFunc(errors, func(e float64) bool { return e != 0 && e != 1 })
}
