package analysiscmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/cmd/cli/cmdutil"
	"hone/dataset/files/findings"
	"hone/dataset/files/tablefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	spaces "hone/loop/space"
)

// sliceJSON is the JSON form of a finding: a slice in which the model fails significantly more often. Most fields are
// copied from findings.Finding, and documented there.
type sliceJSON struct {
	Slice      map[string]string `json:"slice"`
	N          int               `json:"n"` // rows in the slice
	EffectiveN float64           `json:"effective_n"`
	Failures   float64           `json:"failures"`
	Rate       float64           `json:"rate"`
	Expected   float64           `json:"expected"` // the rate to expect on new rows, within Lower and Upper
	Lower      float64           `json:"lower"`
	Upper      float64           `json:"upper"`
	Lift       float64           `json:"lift"`  // Expected / Elsewhere
	Q          float64           `json:"q"`     // the smallest false discovery rate at which the slice is found
	Again      float64           `json:"again"` // the chance that a new table of the same size finds it again
	Sentence   string            `json:"sentence"`

	Name     string              `json:"name"`
	Kind     findings.Kind       `json:"kind"`
	SQL      string              `json:"sql"`
	Examples []tablefile.Example `json:"examples"`
	// Elsewhere is the rate of the rows outside the slice.
	Elsewhere float64 `json:"elsewhere"`
	// Baseline is set for a regression, which has no expected rate, interval or lift.
	Baseline *baselineJSON `json:"baseline,omitempty"`
}

// baselineJSON is the baseline's failure rate in a slice, and the numbers of rows where the model did worse and
// better.
type baselineJSON struct {
	Rate   float64 `json:"rate"`
	Worse  int     `json:"worse"`
	Better int     `json:"better"`
}

// examplesShown is how many rows illustrate a finding.
const examplesShown = 3

// showSlices prints the findings, and the notes on stderr.
func showSlices(
	ctx context.Context, cmd *cli.Command, encoded *tablefile.Encoded, result *findings.Result, search evidence.Search,
) error {
	list := []sliceJSON{}
	for _, finding := range slices.Concat(result.Findings, result.Uncertain) {
		// The examples are rows that fail or, for a finding about unknown errors, rows whose error is unknown.
		examples, err := encoded.Examples(ctx, finding.SQL, finding.Kind == findings.Unknown, examplesShown)
		if err != nil {
			return err
		}

		entry := sliceJSON{
			Slice:      finding.Space.Names(finding.Slice),
			N:          finding.Rows,
			EffectiveN: finding.Effective,
			Failures:   finding.Failures,
			Rate:       finding.Rate,
			Expected:   finding.Expected,
			Lower:      finding.Lower,
			Upper:      finding.Upper,
			Lift:       finding.Lift,
			Q:          finding.Q,
			Again:      finding.Again,
			Sentence:   finding.Sentence,
			Name:       finding.Name,
			Kind:       finding.Kind,
			SQL:        finding.SQL,
			Examples:   examples,
			Elsewhere:  finding.Elsewhere,
		}
		if p := finding.Paired; p != nil {
			entry.Baseline = &baselineJSON{Rate: p.Baseline, Worse: p.Worse, Better: p.Better}
		}
		list = append(list, entry)
	}

	// The search has left out columns of its own. Report them with those that the encoding left out.
	encoded.LeftOut = append(encoded.LeftOut, result.LeftOut...)
	err := cmdutil.Show(cmd, list, func(w io.Writer) { writeSlices(w, encoded, result, list) })
	if err != nil {
		return err
	}

	// The JSON list has no place for the overall result of a comparison with a baseline, so that becomes a note.
	lines := notes(encoded, result, search)
	if result.Comparison != nil && cmd.String("output") == "json" {
		lines = slices.Insert(lines, 0, result.Overall())
	}
	cmdutil.WriteLines(cmd.ErrWriter, lines)
	return nil
}

// writeSlices prints list, which has the result's findings followed by its less certain ones. If the list is empty, it
// names the columns that may hide a finding instead.
func writeSlices(w io.Writer, encoded *tablefile.Encoded, result *findings.Result, list []sliceJSON) {
	noFindings := "No slice fails significantly more often"
	if result.Comparison != nil {
		fmt.Fprintln(w, result.Overall())
		noFindings = "No slice stands out as a regression"
	}

	for i, s := range list {
		if i == len(result.Findings) {
			fmt.Fprintln(w, "Less certain; these may not replicate on new data of the same size:")
		}

		fmt.Fprintf(w, "%2d. %s\n    SQL: %s\n", i+1, humanize.Printable(s.Sentence), humanize.Printable(s.SQL))
		var names []string
		for _, e := range s.Examples {
			if e.Name != "" {
				names = append(names, e.Name)
			}
		}

		if len(names) > 0 {
			fmt.Fprintf(w, "    Examples: %s\n", humanize.Printable(humanize.List(names)))
		}
	}

	if len(list) > 0 {
		return
	}

	if reasons := unsearched(encoded, result.Searched); len(reasons) > 0 {
		fmt.Fprintf(w, "%s among the columns that were examined. The cause may be in these columns:\n", noFindings)
		for _, reason := range reasons {
			fmt.Fprintln(w, "  "+humanize.Printable(reason))
		}
	} else {
		fmt.Fprintln(w, noFindings+".")
	}
}

// unsearched lists the columns that could hide a finding: those left out, and those unknown in most rows.
func unsearched(encoded *tablefile.Encoded, rows *evidence.Rows) (reasons []string) {
	for _, column := range encoded.LeftOut {
		if !column.Redundant { // a redundant column duplicates one that was searched
			reasons = append(reasons, column.Column+" was left out: "+column.Reason)
		}
	}

	for factor, codes := range rows.Codes {
		unknown := lists.Count(codes, func(code loop.Code) bool { return !code.IsLevel() })
		if 2*unknown > len(codes) {
			reasons = append(reasons, fmt.Sprintf("%s is missing in %s of the rows",
				rows.Space.Factors[factor].Name, humanize.Percent(float64(unknown)/float64(len(codes)))))
		}
	}
	return reasons
}

// notes describes the searched and skipped columns, the false discovery control, and the search's statistical
// power.
func notes(encoded *tablefile.Encoded, result *findings.Result, search evidence.Search) []string {
	rows := result.Searched
	survey := &result.Survey
	notes := slices.Clone(encoded.Notes)
	add := func(format string, args ...any) { notes = append(notes, fmt.Sprintf(format, args...)) }

	// What was searched.
	rate := humanize.Percent(survey.Rate) + " of them failures"
	if survey.Loss {
		rate = fmt.Sprintf("mean loss %.3g", survey.Rate)
	}
	if survey.Groups > 0 {
		rate += fmt.Sprintf(", in %s (correlation within a group %.2g)",
			cmdutil.CountNoun(survey.Groups, "group"), survey.Correlation)
	}

	add("%s, %s; %s.", cmdutil.CountNoun(survey.Rows, "row"), rate,
		strings.TrimSuffix(cmdutil.CountNoun(len(rows.Codes), "factor")+": "+factorNames(rows.Space), ": "))
	leftOutNotes(encoded, add)
	if survey.Order < search.Order { // the order is the most conditions that a slice may have
		add("Tested up to %d conditions only: %d factors make too many triples for %d rows. Select the ones that matter with --factors.",
			survey.Order, len(rows.Codes), survey.Rows)
	}

	// How the slices were tested.
	if result.Comparison != nil {
		add("Each slice is tested by the sign of the paired difference (McNemar's test), at a false discovery rate of %g%%.",
			100*search.FalseDiscovery)
		return notes
	}

	if survey.Loss {
		add("The loss is tested by its mean, with its measured variance; for the test only, losses are capped at %.3g (the 99th percentile).",
			survey.Cap)
	}

	add("False discovery rate: at most %s%% of the slices shown are expected to be due to chance (Benjamini-Hochberg, over the %d slices that are testable by Tarone's criterion).",
		strings.TrimSuffix(fmt.Sprintf("%.2f", 100*search.FalseDiscovery), ".00"), lists.Sum(survey.Tested))
	if len(survey.Findings) > 0 {
		add("Expected rates for new data have 95%% confidence. They are usually below the observed rates, because the slices that stand out among many are partly selected by chance.")
	}

	// Which slices are too small to be found in a table of this size.
	for _, limit := range survey.Detectable {
		if limit.Rows > survey.Rows {
			add("Detection limit: a slice that fails %g times as often needs %d rows for 80%% power, which is more than the table has.",
				limit.Lift, limit.Rows)
		} else {
			add("Detection limit: a slice that fails %g times as often is detected with 80%% power from %d rows (%s); smaller slices may be missed.",
				limit.Lift, limit.Rows, humanize.Percent(limit.Share))
		}
	}

	if len(survey.Detectable) > 0 {
		add("About %s like these would halve those sizes.", cmdutil.CountNoun(survey.More, "more row"))
	}
	return notes
}

// leftOutNotes reports the skipped rows and columns, with reasons.
func leftOutNotes(encoded *tablefile.Encoded, add func(format string, args ...any)) {
	if encoded.Unknown > 0 {
		add("%d more rows are left out: their error is unknown or not finite.", encoded.Unknown)
	}
	for _, column := range encoded.LeftOut {
		add("Left out: %s: %s.", column.Column, column.Reason)
	}
}

func factorNames(space *loop.Space) string {
	return humanize.List(spaces.FactorNames(space))
}
