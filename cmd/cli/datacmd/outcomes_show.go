package datacmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
)

func showOutcomes(ctx context.Context, cmd *cli.Command, model string) error {
	line, version, err := cmdutil.ParseModelVersion(model)
	if err != nil {
		return err
	}
	if err := cmdutil.RequireSpace(ctx, cmd); err != nil {
		return err
	}
	summary, err := cmdutil.NewClient(cmd).
		OutcomeSummary(ctx, line, version, cmd.String("space"), cmd.String("task"), cmd.String("eval-set"))
	return cmdutil.ShowResult(cmd, summary, err, writeOutcomes)
}

func writeOutcomes(w io.Writer, s *api.OutcomeSummary) {
	fmt.Fprintf(w, "%s: %s outcomes, %s failed (%s)",
		s.Model, humanize.Thousands(s.Rows), humanize.Thousands(s.Failures), cmdutil.Share(s.Rate))
	if s.URIs > 0 {
		fmt.Fprintf(w, "; %s with a uri", humanize.Thousands(s.URIs))
	}

	if s.RealRows > 0 && s.RealRows < s.Rows {
		fmt.Fprintf(w, "\nOf the %s on real examples, %s failed; the others are synthetic.",
			humanize.Thousands(s.RealRows), cmdutil.Share(s.RealRate))
	}
	cmdutil.WriteOptional(w, "\nIt was evaluated on only part of its evaluation set: %s", humanize.Printable(s.Partial))
	fmt.Fprint(w, "\n\n")
	if len(s.Sets) > 1 {
		header := []string{"evaluation set", "task", "rows", "fails"}
		cmdutil.WriteList(w, header, s.Sets, func(set api.SetSummary) []string {
			name := cmp.Or(set.EvalSet, "(none)")
			return []string{name, set.Task, humanize.Thousands(set.Rows), cmdutil.Share(set.Rate)}
		})
		fmt.Fprintln(w, "\nThe figures below cover all of them; select one with --eval-set and --task.")
		fmt.Fprintln(w)
	}

	// A factor is absent from a row to which it does not apply, and unknown if the row gives no level for it.
	header := []string{"factor", "known", "absent", "unknown", "fails where known", "fails where unknown"}
	cmdutil.WriteList(w, header, s.Factors, func(f api.FactorSummary) []string {
		return []string{
			f.Factor,
			shareOf(f.Known, s.Rows),
			shareOf(f.Absent, s.Rows),
			shareOf(f.Unknown, s.Rows),
			cmdutil.Share(f.KnownRate),
			cmdutil.Share(f.UnknownRate),
		}
	})

	// Report the values of numeric factors that lie outside all bins.
	for _, f := range s.Factors {
		writeOutOfRange := func(side string, n int64, rate *float64) {
			if n > 0 {
				fmt.Fprintf(w,
					"%s is %s edge in %s, of which %s fail. They count as unknown until the edges are widened.\n",
					f.Factor, side, cmdutil.CountNoun(n, "row"), cmdutil.Share(rate))
			}
		}
		writeOutOfRange("below its first", f.Below, f.BelowRate)
		writeOutOfRange("above its last", f.Above, f.AboveRate)
	}

	if len(s.Metrics) > 0 {
		fmt.Fprintln(w)
		header := []string{"metric", "measured", "mean", "fails"}
		cmdutil.WriteList(w, header, s.Metrics, func(m api.MetricSummary) []string {
			mean := ""
			if m.Mean != nil {
				mean = strings.TrimSpace(fmt.Sprintf("%.4g %s", *m.Mean, m.Unit))
			}
			return []string{m.Metric, shareOf(m.Measured, s.Rows), mean, shareOf(m.Failures, m.Measured)}
		})
	}
}

// shareOf formats n/total as a percentage, or returns "" if total is 0.
func shareOf(n, total int64) string {
	if total == 0 {
		return ""
	}
	return humanize.Percent(float64(n) / float64(total))
}
