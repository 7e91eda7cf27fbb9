package gatetrial

import (
	"fmt"
	"io"
	"strconv"

	"hone/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// Limits of the text output; JSON has everything.
const (
	maxReasons  = 5
	maxScores   = 60
	maxExamples = 3
)

// Write prints the report as text.
func (r *Report) Write(w io.Writer) {
	var gates, reasons [][]string
	for _, g := range r.Gates {
		gates = append(gates, cmdutil.Row(g.Gate, r.Samples-g.Rejected, g.Rejected, g.Review))
		for _, reason := range lists.Head(g.Reasons, maxReasons) {
			reasons = append(reasons, cmdutil.Row(g.Gate, reason.Samples, reason.Reason, reason.Example))
		}
		if omitted := g.Reasons[min(len(g.Reasons), maxReasons):]; len(omitted) > 0 {
			n := lists.SumOf(omitted, func(r Reason) int { return r.Samples })
			reasons = append(reasons, cmdutil.Row(g.Gate, n, cmdutil.CountNoun(len(omitted), "other reason"), ""))
		}
	}

	fmt.Fprintf(w, "%d of %s rejected\n\n", r.Rejected, cmdutil.CountNoun(r.Samples, "sample"))
	cmdutil.WriteTable(w, []string{"GATE", "ACCEPTED", "REJECTED", "FOR REVIEW"}, gates)
	for i := range r.Gates {
		r.Gates[i].writeScores(w)
	}

	if len(reasons) > 0 {
		fmt.Fprintln(w)
		cmdutil.WriteTable(w, []string{"GATE", "REJECTED", "REASON", "EXAMPLE"}, reasons)
	}

	for _, c := range r.Changes {
		side := "above"
		if c.Minimum {
			side = "below"
		}
		fmt.Fprintf(w, "\nIf %s %s %g were rejected, gate %s would reject %s instead of %d.\n",
			c.Score, side, c.Threshold, c.Gate,
			cmdutil.CountNoun(c.After, "sample"), c.Before)
		cmdutil.WriteFields(w, "newly rejected", formatExamples(c.Rejected),
			"newly accepted", formatExamples(c.Accepted))
	}
}

// writeScores prints the distribution of each score. The last three columns apply only to calibrated gates, and are
// left out for others.
func (g *GateReport) writeScores(w io.Writer) {
	if len(g.Scores) == 0 {
		return
	}

	header := []string{"SCORE", "STRATUM", "SAMPLES", "MIN", "MEDIAN", "P99", "MAX", "THRESHOLD", "ABOVE", "REFERENCES"}
	var rows [][]string

	// needed is the largest number of references that a stratum without a threshold requires.
	calibrated := false
	needed := 0
	for _, s := range lists.Head(g.Scores, maxScores) {
		row := cmdutil.Row(g.Gate+"."+s.Score, cmdutil.StratumName(s.Stratum), s.Samples, formatScore(s.Min),
			formatScore(s.Median), formatScore(s.P99), formatScore(s.Max), "", "", "")
		if s.Threshold != nil {
			row[7] = formatScore(*s.Threshold)
			row[8] = strconv.Itoa(s.Above)
			calibrated = true
		}

		if s.Needed > 0 {
			row[9] = strconv.Itoa(s.References)
			calibrated = true
			if s.Threshold == nil {
				needed = max(needed, s.Needed)
			}
		}
		rows = append(rows, row)
	}

	if !calibrated {
		header = header[:7]
		for i := range rows {
			rows[i] = rows[i][:7]
		}
	}

	fmt.Fprintln(w)
	cmdutil.WriteTable(w, header, rows)
	if omitted := len(g.Scores) - maxScores; omitted > 0 {
		fmt.Fprintf(w, "and %s; -o json shows all\n", cmdutil.CountNoun(omitted, "more row"))
	}
	if needed > 0 {
		fmt.Fprintf(w, "A threshold needs %s references in its stratum; without one, samples are marked for review.\n",
			humanize.Thousands(needed))
	}
}

func formatScore(x float64) string { return fmt.Sprintf("%.4g", x) }

func formatExamples(names []string) string {
	if len(names) > maxExamples {
		return humanize.Thousands(len(names)) + ", such as " + humanize.List(names[:maxExamples])
	}
	return humanize.List(names)
}
