package findings

import (
	"fmt"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
)

// Table is a table of evaluations whose columns are encoded as the levels of factors.
type Table struct {
	// Rows are the rows whose error is known.
	Rows *evidence.Rows
	// All has every row, with error 1 where the real error is missing or not finite. It is nil if there is no such row.
	All *evidence.Rows
	// Requested reports whether the user named a column as a factor. Such a column is never excluded.
	Requested func(column string) bool
	// Describe formats a slice as text, and Condition as SQL. The space may lack some of the table's factors.
	Describe, Condition func(*loop.Space, loop.Slice) string
}

// Kind is the type of a finding.
type Kind string

// The kinds of findings.
const (
	// Failing is a slice with a higher failure rate or loss than the other rows.
	Failing Kind = "failing"
	// Leakage is a failing slice of columns that explain nearly all errors.
	Leakage Kind = "possible_leakage"
	// Unknown is a slice whose error is unknown or not finite more often than elsewhere.
	Unknown Kind = "unknown_error"
	// Regression is a slice in which the model is worse than the baseline.
	Regression Kind = "regression"
)

// Finding is a slice to report.
type Finding struct {
	evidence.Finding
	Kind Kind
	// Space is the space that Slice refers to. Name describes the slice, and SQL selects its rows.
	Space     *loop.Space
	Name, SQL string
	// Paired is set for a regression.
	Paired *evidence.Paired
}

// Result holds all findings for a table.
type Result struct {
	// Findings are likely to replicate on new rows. Uncertain findings also pass the test, but may not replicate.
	Findings, Uncertain []Finding
	// Searched has the rows restricted to the searchable factors, and Survey is the result of searching them.
	Searched *evidence.Rows
	Survey   evidence.Survey
	// LeftOut lists the factors that were neither searched nor reported.
	LeftOut []LeftOut
	// Comparison is set by [Compare].
	Comparison *evidence.Comparison
}

// LeftOut is a column that did not become a factor, or was not searched, with the reason.
type LeftOut struct {
	Column, Reason string
	// Redundant is set if the column cannot hide a finding: it is constant or empty, a unique identifier, a duplicate
	// of a searched factor, or in use as the error or the group.
	Redundant bool
}

// Screen excludes the factors that are unfit for searching. It returns a Result without findings, and the possible
// leaks that the search must report. A leak is a set of columns that explains nearly all errors, and may therefore be
// a by-product of the outcome.
func (t *Table) Screen() (Result, []evidence.Leak) {
	// unfit maps the index of a factor to the reason for excluding it.
	unfit, redundant, leaks := evidence.ScreenFactors(t.Rows)
	for factor := range unfit {
		if t.Requested(t.Rows.Space.Factors[factor].Name) {
			delete(unfit, factor)
		}
	}

	// A leak whose columns were all requested is searched like any other, and needs no report of its own.
	leaks = slices.DeleteFunc(leaks, func(leak evidence.Leak) bool {
		return !slices.ContainsFunc(leak.Factors, func(factor int) bool { return unfit[factor] != "" })
	})
	result := Result{Searched: t.Rows.Without(unfit)}
	result.Searched.Each = t.Rows.Each // the executor, which runs a search in parallel

	for factor := range t.Rows.Codes {
		if reason := unfit[factor]; reason != "" {
			result.LeftOut = append(result.LeftOut, LeftOut{
				Column:    t.Rows.Space.Factors[factor].Name,
				Reason:    reason,
				Redundant: redundant[factor],
			})
		}
	}
	return result, leaks
}

// Search finds the failing slices of a table. It lists, in this order: the slices of possible leaks (see
// [Table.Screen]), the slices of the other factors, further slices among the rows outside the leaks' slices, and the
// slices in which the error is often unknown.
func Search(t *Table, search evidence.Search) (Result, error) {
	result, leaks := t.Screen()
	outside, err := result.reportLeaks(t, leaks, search)
	if err != nil {
		return result, err
	}

	leaked := slices.Clone(result.Findings)
	result.Survey, err = result.searchAndAppend(t, result.Searched, search, Failing, nil)
	if err != nil {
		return result, err
	}

	// If a leak is the true cause, its failures raise the rate with which other slices are compared: one that fails in
	// 10% of its rows stands out against 2% elsewhere, but not against 30%. So search the rows outside the leaks alone.
	if len(leaked) > 0 {
		conditions := lists.Map(leaked, func(f Finding) string { return f.SQL })
		_, err := result.searchAndAppend(t, result.Searched.Where(outside), search, Failing, func(f *Finding) {
			f.Sentence += " Rows of the findings with a warning are not counted."
			// Unlike NOT, IS NOT TRUE keeps the rows in which a condition is NULL.
			f.SQL += " AND (" + strings.Join(conditions, " OR ") + ") IS NOT TRUE"
		})
		if err != nil {
			return result, err
		}
	}

	if err := result.reportUnknown(t, search); err != nil {
		return result, err
	}

	// search.Slices limits both lists together, and the likely findings come first.
	result.Findings = lists.Head(result.Findings, search.Slices)
	result.Uncertain = lists.Head(result.Uncertain, search.Slices-len(result.Findings))
	return result, nil
}

// searchAndAppend runs slice discovery on rows and appends the slices that are not yet listed. onNew, if not nil,
// is called with each of them first, and may change it.
func (result *Result) searchAndAppend(
	t *Table, rows *evidence.Rows, search evidence.Search, kind Kind, onNew func(*Finding),
) (evidence.Survey, error) {
	rows.Listed = len(result.Findings) // sentences refer to other findings by number, and these come before
	survey, err := rows.Survey(search)
	for i, found := range slices.Concat(survey.Findings, survey.Uncertain) {
		finding := t.finding(rows.Space, found, kind)
		// Replace the slice's description at the start of the sentence by the table's own.
		finding.Sentence = finding.Name + strings.TrimPrefix(finding.Sentence, rows.Space.Describe(finding.Slice))

		// Skip a slice that is already listed, unless one finding is about its failures and the other about unknown
		// errors.
		isSame := func(other Finding) bool {
			return other.Name == finding.Name && (other.Kind == Unknown) == (kind == Unknown)
		}
		if slices.ContainsFunc(slices.Concat(result.Findings, result.Uncertain), isSame) {
			continue
		}

		if onNew != nil {
			onNew(&finding)
		}

		if i < len(survey.Findings) {
			result.Findings = append(result.Findings, finding)
		} else {
			result.Uncertain = append(result.Uncertain, finding)
		}
	}

	return survey, err
}

func (t *Table) finding(space *loop.Space, f evidence.Finding, kind Kind) Finding {
	return Finding{
		Finding: f,
		Kind:    kind,
		Space:   space,
		Name:    t.Describe(space, f.Slice),
		SQL:     t.Condition(space, f.Slice),
	}
}

// Limits on the search of one leak.
const (
	maxSlicesPerLeak = 3
	leakRangeLevels  = 8 // adjacent levels that one condition may span; wide ranges cover the leak with fewer slices
)

// reportLeaks adds the failing slices of each leak, and returns a mask of the rows outside all of them.
func (result *Result) reportLeaks(t *Table, leaks []evidence.Leak, search evidence.Search) (outside []bool, err error) {
	if len(leaks) > 0 {
		outside = slices.Repeat([]bool{true}, len(t.Rows.Error))
	}

	for _, leak := range leaks {
		// Search the leak's columns alone. excluded maps each other factor to a reason, which is not shown.
		excluded := make(map[int]string)
		for f := range t.Rows.Codes {
			if !slices.Contains(leak.Factors, f) {
				excluded[f] = "not in the leak"
			}
		}

		rows := t.Rows.Without(excluded)
		names := Names(t.Rows.Space, leak)
		search.Order = len(leak.Factors) // a slice may have a condition on each of them
		search.Slices = maxSlicesPerLeak

		if rangesAllowed := search.Runs > 1; rangesAllowed {
			search.Runs = max(search.Runs, leakRangeLevels)
		}

		warning := " " + Warning(names, leak)
		_, err := result.searchAndAppend(t, rows, search, Leakage, func(f *Finding) {
			f.Sentence += warning

			// The leak's columns are now reported, so they no longer count as left out.
			result.LeftOut = slices.DeleteFunc(result.LeftOut, func(l LeftOut) bool {
				return slices.Contains(names, l.Column)
			})

			// A row stays outside if it fails at least one of the slice's conditions.
			for i := range outside {
				outside[i] = outside[i] && slices.ContainsFunc(f.Slice, func(p space.Predicate) bool {
					return !p.Holds(rows.Codes[p.Factor][i])
				})
			}
		})
		if err != nil {
			return nil, err
		}
	}

	return outside, nil
}

// Names returns the names of a leak's factors.
func Names(space *loop.Space, leak evidence.Leak) []string {
	return lists.Map(leak.Factors, func(f int) string { return space.Factors[f].Name })
}

// Warning returns the warning that a leak may be a by-product of the outcome.
func Warning(names []string, leak evidence.Leak) string {
	subject := names[0] + " alone explains"
	if len(names) > 1 {
		subject = strings.Join(names, " and ") + " together explain"
	}
	return fmt.Sprintf(
		"Warning: %s %s of the errors. That is either their cause or a by-product of the outcome (target leakage), which --ignore leaves out.",
		subject, humanize.Percent(leak.Explained))
}

// reportUnknown adds the slices in which errors are missing or not finite, such as a NaN loss.
func (result *Result) reportUnknown(t *Table, search evidence.Search) error {
	if t.All == nil || len(t.All.Codes) == 0 {
		return nil
	}

	missing := "outcome"
	if result.Survey.Loss {
		missing = "finite loss"
	}

	// In t.All a row "fails" if its error is unknown, so the usual search finds these slices.
	t.All.Each = t.Rows.Each
	_, err := result.searchAndAppend(t, t.All, search, Unknown, func(f *Finding) {
		f.Sentence = fmt.Sprintf("%s has no %s in %.0f of %d rows (%s), against %s elsewhere.",
			f.Name, missing, f.Failures, f.Rows, humanize.Percent(f.Rate), humanize.Percent(f.Elsewhere))
	})
	return err
}
