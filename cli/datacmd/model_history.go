package datacmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/report/describe"
)

// historyNights is the number of evaluations that `hone model history` prints as a table.
const historyNights = 21

func historyCommand() *cli.Command {
	return &cli.Command{
		Name:      "history",
		Usage:     "show a model line's accuracy on real examples over time, with its alerts and changes",
		ArgsUsage: "LINE",
		Flags: []cli.Flag{
			flags.Strings("where", "show only the slice `FACTOR=LEVEL`, or label=CLASS; repeatable"),
			flags.OptionalString("eval-set", "show the results on the evaluation set `NAME`",
				"the set with the most outcomes in the latest versions"),
			flags.String("task", "show the results of this `TASK`"),
			flags.OptionalString("space", "show the results in this `SPACE`", "that of the latest version"),
		},
		Description: `The table has the latest evaluations, and --output json has all. SAMPLES counts the training samples
that the version's round added.

Example:
   hone model history detector --where light=low`,
		Action: cmdutil.OneArg("LINE", func(c *cli.Context, line string) error {
			h, err := cmdutil.NewClient(c).ModelHistory(c.Context, line, api.HistoryOptions{
				Where:   c.StringSlice("where"),
				Space:   c.String("space"),
				Task:    c.String("task"),
				EvalSet: c.String("eval-set"),
			})
			return cmdutil.ShowResult(c, h, err, writeHistory)
		}),
	}
}

func writeHistory(w io.Writer, h *api.ModelHistory) {
	points := h.Points[max(0, len(h.Points)-historyNights):]
	if len(points) > 0 {
		set := strings.TrimPrefix(h.EvalSet, loop.NoEvalSet)
		fmt.Fprintf(w, "Real accuracy of %s%s%s%s\n\n", h.ModelLine, humanize.Optional(" on %s", set),
			humanize.Optional(", task %s", h.Task), humanize.Optional(", where %s", humanize.Printable(h.Slice)))
		header := []string{"DATE", "VERSION", "OUTCOMES", "ACCURACY", "95% INTERVAL", "SAMPLES", "EVENTS"}
		cmdutil.WriteList(w, header, points, func(p api.HistoryPoint) []string { return historyRow(h, &p) })
	} else if len(h.Series) > 0 {
		fmt.Fprintf(w, "No real outcome of %s is in %s.\n", h.ModelLine, humanize.Printable(h.Slice))
	}

	var fields []string
	for _, a := range h.Alerts {
		if a.Until == "" {
			fields = append(fields, "alert", a.Summary+humanize.Optional(" %s", describe.AlertChange(&a)))
		}
	}
	for _, s := range h.Series {
		if s != h.HistorySeries {
			selection := "--eval-set " + humanize.ShellQuote(s.EvalSet) + humanize.Optional(" --task %s", s.Task)
			fields = append(fields, "also", selection)
		}
	}
	for _, note := range h.Notes {
		fields = append(fields, "note", note)
	}
	if len(fields) > 0 {
		fmt.Fprintln(w)
		cmdutil.WriteFields(w, fields...)
	}
}

func historyRow(h *api.ModelHistory, p *api.HistoryPoint) []string {
	var events []string
	for _, c := range h.Changes {
		if c.Campaign == p.Campaign && c.Round == p.Round {
			events = lists.AppendUnique(events, c.Kind+" changed")
		}
	}
	for _, a := range h.Alerts {
		if a.Since == p.At {
			events = lists.AppendUnique(events, "alert: "+a.Rule+humanize.Optional(" (%s)", a.Slice))
		}
	}

	samples := ""
	switch {
	case h.Slice == "" && p.Round > 0:
		samples = humanize.Thousands(p.Samples)
	case p.SliceSamples != nil:
		samples = humanize.Thousands(*p.SliceSamples) + " of " + humanize.Thousands(p.Samples)
	}
	interval := humanize.Percent(p.Lower) + " to " + humanize.Percent(p.Upper)
	return cmdutil.Row(humanize.UTC(p.At), p.ModelVersion, p.Rows, humanize.Percent(p.Accuracy), interval,
		samples, humanize.List(events))
}
