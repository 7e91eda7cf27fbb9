package campaigncmd

import (
	"fmt"
	"io"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// writeTilt shows a round's tilt: which levels the sample scores made more or less frequent, and why.
func writeTilt(w io.Writer, heading string, t *api.Tilt) {
	const maxLevels = 6
	const maxStrata = 12
	if t == nil {
		return
	}

	cmdutil.NewParagraph(w, heading+": "+t.Sentence)
	fmt.Fprintln(w)
	header := []string{"LEVEL", "UNTILTED", "TILTED", "MEAN SCORE PERCENTILE"}
	cmdutil.WriteList(w, header, t.Extremes(maxLevels), func(l api.TiltedLevel) []string {
		return []string{
			l.Factor + "=" + l.Level,
			humanize.Percent(l.From),
			humanize.Percent(l.To),
			fmt.Sprintf("%.0f", 100*l.Rank),
		}
	})

	if len(t.Within) == 0 {
		return
	}

	fmt.Fprintln(w)
	header = []string{"WITHIN", "FAVOURS MORE THAN OTHERS", "UNTILTED", "TILTED"}
	cmdutil.WriteList(w, header, lists.Head(t.Within, maxStrata), func(l api.TiltedLevel) []string {
		return []string{l.Stratum, l.Factor + "=" + l.Level, humanize.Percent(l.From), humanize.Percent(l.To)}
	})
	if omitted := len(t.Within) - maxStrata; omitted > 0 {
		fmt.Fprintf(w, "and %d more; the SQL table tilts lists them all.\n", omitted)
	}
}

// writeAdvice shows the advice on the space, and how to apply it.
func writeAdvice(w io.Writer, a *api.Advice) {
	if a == nil {
		return
	}
	cmdutil.WriteAdvice(w, a)
	fmt.Fprintln(w)
	cmdutil.Paragraph(w, "  ", a.Apply)
}

// writeTwins shows the gap between real and synthetic failure rates, by slice.
func writeTwins(w io.Writer, twins []api.Twin) {
	if len(twins) == 0 {
		return
	}

	fmt.Fprint(w, "\nTwin test: does the generator reproduce the failures on real examples?\n\n")
	header := []string{"SLICE", "REAL FAILURES", "SYNTHETIC FAILURES", "VERDICT"}
	cmdutil.WriteList(w, header, twins, func(t api.Twin) []string {
		synthetic := "no rows"
		if t.SyntheticRows > 0 {
			synthetic = fmt.Sprintf("%s of %.0f", humanize.Percent(t.SyntheticRate), t.SyntheticRows)
		}
		return []string{
			t.Name + humanize.Optional(" (%s)", t.Of),
			fmt.Sprintf("%s of %.0f", humanize.Percent(t.RealRate), t.RealRows),
			synthetic,
			t.Verdict,
		}
	})
}
