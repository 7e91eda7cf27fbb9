package analysiscmd

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/cli/cmdutil"
	"hone/cli/findings"
	"hone/cli/tablefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// sliceJSON is the JSON form of a finding: a slice in which the model fails significantly more often. Most fields are
// copied from findings.Finding.
type sliceJSON struct {
	Slice      map[string]string `json:"slice"`
	N          int               `json:"n"`
	EffectiveN float64           `json:"effective_n"`
	Failures   float64           `json:"failures"`
	Rate       float64           `json:"rate"`
	Expected   float64           `json:"expected"`
	Lower      float64           `json:"lower"`
	Upper      float64           `json:"upper"`
	Lift       float64           `json:"lift"`
	Q          float64           `json:"q"`
	Again      float64           `json:"again"`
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
func showSlices(c *cli.Context, coded *tablefile.Encoded, result *findings.Result, search loop.Search) error {
	list := []sliceJSON{}
	for _, f := range slices.Concat(result.Findings, result.Uncertain) {
		examples, err := coded.Examples(c.Context, f.SQL, f.Kind == findings.Unknown, examplesShown)
		if err != nil {
			return err
		}

		s := sliceJSON{
			Slice:      f.Space.Names(f.Slice),
			N:          f.Rows,
			EffectiveN: f.Effective,
			Failures:   f.Failures,
			Rate:       f.Rate,
			Expected:   f.Expected,
			Lower:      f.Lower,
			Upper:      f.Upper,
			Lift:       f.Lift,
			Q:          f.Q,
			Again:      f.Again,
			Sentence:   f.Sentence,
			Name:       f.Name,
			Kind:       f.Kind,
			SQL:        f.SQL,
			Examples:   examples,
			Elsewhere:  f.Elsewhere,
			Baseline:   nil,
		}
		if p := f.Paired; p != nil {
			s.Baseline = &baselineJSON{p.Baseline, p.Worse, p.Better}
		}
		list = append(list, s)
	}

	for _, l := range result.LeftOut {
		coded.LeftOut = append(coded.LeftOut, tablefile.LeftOut(l))
	}
	err := cmdutil.Show(c, list, func(w io.Writer) { writeSlices(w, coded, result, list) })
	if err != nil {
		return err
	}

	lines := notes(coded, result, search)
	if result.Comparison != nil && c.String("output") == "json" {
		lines = slices.Insert(lines, 0, result.Overall())
	}
	cmdutil.WriteLines(c.App.ErrWriter, lines)
	return nil
}

func writeSlices(w io.Writer, coded *tablefile.Encoded, result *findings.Result, list []sliceJSON) {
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

	if gaps := unsearched(coded, result.Searched); len(gaps) > 0 {
		fmt.Fprintf(w, "%s among the columns that were searched. The cause may be in these columns:\n", noFindings)
		for _, gap := range gaps {
			fmt.Fprintln(w, "  "+humanize.Printable(gap))
		}
	} else {
		fmt.Fprintln(w, noFindings+".")
	}
}

// unsearched lists the columns that could hide a finding: those left out, and those unknown in most rows.
func unsearched(coded *tablefile.Encoded, rows *loop.Rows) (gaps []string) {
	for _, l := range coded.LeftOut {
		if !l.Redundant {
			gaps = append(gaps, l.Column+" was left out: "+l.Reason)
		}
	}

	for f, codes := range rows.Codes {
		unknown := lists.Count(codes, func(code loop.Code) bool { return !code.IsLevel() })
		if 2*unknown > len(codes) {
			gaps = append(gaps, fmt.Sprintf("%s is missing in %s of the rows",
				rows.Space.Factors[f].Name, humanize.Percent(float64(unknown)/float64(len(codes)))))
		}
	}
	return gaps
}

// notes describes the searched and skipped columns, the false discovery control, and the search's statistical
// power.
func notes(coded *tablefile.Encoded, result *findings.Result, search loop.Search) []string {
	rows := result.Searched
	survey := &result.Survey
	notes := slices.Clone(coded.Notes)
	add := func(format string, args ...any) { notes = append(notes, fmt.Sprintf(format, args...)) }
	rate := fmt.Sprintf("%s of them failures", humanize.Percent(survey.Rate))
	if survey.Loss {
		rate = fmt.Sprintf("mean loss %.3g", survey.Rate)
	}
	if survey.Groups > 0 {
		rate += fmt.Sprintf(", in %s (correlation within a group %.2g)",
			cmdutil.CountNoun(survey.Groups, "group"), survey.Correlation)
	}

	add("%s, %s; %s.", cmdutil.CountNoun(survey.Rows, "row"), rate,
		strings.TrimSuffix(cmdutil.CountNoun(len(rows.Codes), "factor")+": "+factorNames(rows.Space), ": "))
	leftOutNotes(coded, add)
	if survey.Order < search.Order {
		add("Searched up to %d conditions only: %d factors make too many triples for %d rows. Select the ones that matter with --factors.",
			survey.Order, len(rows.Codes), survey.Rows)
	}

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

	for _, d := range survey.Detectable {
		if d.Rows > survey.Rows {
			add("Detection limit: a slice that fails %g times as often needs %d rows for 80%% power, which is more than the table has.",
				d.Lift, d.Rows)
		} else {
			add("Detection limit: a slice that fails %g times as often is detected with 80%% power from %d rows (%s); smaller slices may be missed.",
				d.Lift, d.Rows, humanize.Percent(d.Share))
		}
	}

	if len(survey.Detectable) > 0 {
		add("About %s like these would halve those sizes.", cmdutil.CountNoun(survey.More, "more row"))
	}
	return notes
}

// leftOutNotes reports the skipped rows and columns, with reasons.
func leftOutNotes(c *tablefile.Encoded, add func(format string, args ...any)) {
	if c.Unknown > 0 {
		add("%d more rows are left out: their error is unknown or not finite.", c.Unknown)
	}
	for _, l := range c.LeftOut {
		add("Left out: %s: %s.", l.Column, l.Reason)
	}
}

func factorNames(space *loop.Space) string {
	return humanize.List(lists.Map(space.Factors, func(f loop.Factor) string { return f.Name }))
}
