package gatetrial

import (
	"fmt"
	"io"
	"strconv"

	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// Limits of the text output; JSON has everything.
const (
	maxReasons  = 5  // reasons for rejection, per gate
	maxScores   = 60 // rows of scores, per gate
	maxExamples = 3  // sample names in a list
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
	for _, g := range r.Gates {
		g.writeScores(w)
	}

	if len(reasons) > 0 {
		fmt.Fprintln(w)
		cmdutil.WriteTable(w, []string{"GATE", "REJECTED", "REASON", "EXAMPLE"}, reasons)
	}

	// Each change is the effect of one --threshold or --minimum.
	for _, change := range r.Changes {
		side := "above"
		if change.Minimum {
			side = "below"
		}
		fmt.Fprintf(w, "\nIf %s %s %g were rejected, gate %s would reject %s instead of %d.\n",
			change.Score, side, change.Threshold, change.Gate,
			cmdutil.CountNoun(change.After, "sample"), change.Before)
		cmdutil.WriteFields(w, "newly rejected", formatExamples(change.Rejected),
			"newly accepted", formatExamples(change.Accepted))
	}
}

// writeScores prints the distribution of each score in each stratum: a group of samples that has its own threshold. A
// calibrated gate derives its thresholds from reference samples. The last three columns apply only to such gates, and
// are left out for others.
func (g *GateReport) writeScores(w io.Writer) {
	if len(g.Scores) == 0 {
		return
	}

	var rows [][]string
	calibrated := false
	needed := 0 // the largest number of references that a stratum without a threshold requires
	for _, s := range lists.Head(g.Scores, maxScores) {
		var threshold, above, references string
		if s.Threshold != nil {
			threshold = formatScore(*s.Threshold)
			above = strconv.Itoa(s.Above)
			calibrated = true
		}

		if s.Needed > 0 {
			references = strconv.Itoa(s.References)
			calibrated = true
			if s.Threshold == nil {
				needed = max(needed, s.Needed)
			}
		}

		rows = append(rows, cmdutil.Row(g.Gate+"."+s.Score, cmdutil.StratumName(s.Stratum), s.Samples,
			formatScore(s.Min), formatScore(s.Median), formatScore(s.P99), formatScore(s.Max),
			threshold, above, references))
	}

	header := []string{"SCORE", "STRATUM", "SAMPLES", "MIN", "MEDIAN", "P99", "MAX", "THRESHOLD", "ABOVE", "REFERENCES"}
	var emptyColumns []string
	if !calibrated {
		emptyColumns = []string{"THRESHOLD", "ABOVE", "REFERENCES"}
	}

	fmt.Fprintln(w)
	cmdutil.WriteTable(w, header, rows, emptyColumns...)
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
