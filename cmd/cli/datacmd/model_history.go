package datacmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/monitoring"
	"hone/server/report/describe"
)

// historyNights is the number of evaluations that `hone model history` prints as a table.
const historyNights = 21

// historyListed is the number of open alerts, and of other series, that it lists.
const historyListed = 10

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
			flags.String("captured-by", "show the results from the camera or site `NAME`"),
			flags.OptionalString("metric", "show the mean of the metric `NAME`",
				"the accuracy, or else the first metric"),
			flags.OptionalString("space", "show the results in this `SPACE`", "that of the latest version"),
		},
		Description: `The table has the latest evaluations, and --output json has all. SAMPLES counts the training samples
that the version's round added.

Example:
   hone model history detector --where light=low`,
		Action: cmdutil.OneArg("LINE", func(ctx context.Context, cmd *cli.Command, line string) error {
			h, err := describe.History(ctx, cmdutil.NewClient(cmd).ModelHistory, line, api.HistoryOptions{
				Where:      cmd.StringSlice("where"),
				Space:      cmd.String("space"),
				Task:       cmd.String("task"),
				EvalSet:    cmd.String("eval-set"),
				CapturedBy: cmd.String("captured-by"),
				Metric:     cmd.String("metric"),
			})
			return cmdutil.ShowResult(cmd, h, err, writeHistory)
		}),
	}
}

func writeHistory(w io.Writer, h *api.ModelHistory) {
	if len(h.Points) > 0 {
		writeNights(w, h)
	} else if len(h.Series) > 0 {
		fmt.Fprintf(w, "No real outcome of %s is in %s.\n", h.ModelLine, humanize.Printable(h.Slice))
	}

	fields := slices.Concat(alertFields(h), otherSeriesFields(h))
	for _, metric := range h.Metrics {
		if metric != h.Metric {
			fields = append(fields, "also", "--metric "+metric)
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

// alertFields lists the open alerts, those of the shown source first.
func alertFields(h *api.ModelHistory) (fields []string) {
	own := lists.Filter(h.Alerts, func(a api.Alert) bool { return a.Until == "" && a.CapturedBy == h.CapturedBy })
	others := lists.Filter(h.Alerts, func(a api.Alert) bool { return a.Until == "" && a.CapturedBy != h.CapturedBy })
	open := slices.Concat(own, others)
	for _, a := range lists.Head(open, historyListed) {
		fields = append(fields, "alert", a.Summary+humanize.Optional(" %s", describe.AlertChange(&a)))
	}
	if more := len(open) - historyListed; more > 0 {
		fields = append(fields, "alert", humanize.Thousands(more)+" more: hone alert list")
	}
	return fields
}

// otherSeriesFields lists the flags that select the other series.
func otherSeriesFields(h *api.ModelHistory) (fields []string) {
	others := lists.Filter(h.Series, func(s api.HistorySeries) bool { return s != h.HistorySeries })
	for _, s := range lists.Head(others, historyListed) {
		selection := "--eval-set " + humanize.ShellQuote(s.EvalSet) + humanize.Optional(" --task %s", s.Task)
		if s.CapturedBy != "" {
			selection += " --captured-by " + humanize.ShellQuote(s.CapturedBy)
		}
		fields = append(fields, "also", selection)
	}
	if more := len(others) - historyListed; more > 0 {
		fields = append(fields, "also", humanize.Thousands(more)+" more series, which --output json lists")
	}
	return fields
}

// writeNights prints the table of the latest nights.
func writeNights(w io.Writer, h *api.ModelHistory) {
	isDated := h.EvalSet == monitoring.DatedSeries
	figure := cmp.Or(h.Metric, "accuracy")
	examples := humanize.Optional(" on %s", strings.TrimPrefix(h.EvalSet, loop.NoEvalSet))
	if isDated {
		examples = " by day of capture"
	}
	fmt.Fprintf(w, "Real %s of %s%s%s%s%s\n\n", figure, h.ModelLine, examples,
		humanize.Optional(", from %s", humanize.Printable(h.CapturedBy)),
		humanize.Optional(", task %s", h.Task), humanize.Optional(", where %s", humanize.Printable(h.Slice)))

	// Without dates, only their sets tell the nights of one version apart.
	points := h.Points[max(0, len(h.Points)-historyNights):]
	versions := lists.Set(lists.Map(points, func(p api.HistoryPoint) string { return p.ModelVersion }))
	showsSets := !isDated && len(versions) < len(points)

	header := []string{"DATE", "VERSION", "OUTCOMES", strings.ToUpper(figure), "95% INTERVAL", "SAMPLES", "EVENTS"}
	if showsSets {
		header = slices.Insert(header, 1, "SET")
	}
	cmdutil.WriteList(w, header, points, func(p api.HistoryPoint) []string {
		row := historyRow(h, &p)
		if isDated {
			row[0], _, _ = strings.Cut(p.At, "T")
		}
		if showsSets {
			row = slices.Insert(row, 1, strings.Join(p.EvalSets, ", "))
		}
		return row
	})
}

func historyRow(h *api.ModelHistory, p *api.HistoryPoint) []string {
	var events []string
	for _, c := range h.Changes {
		if c.Campaign == p.Campaign && c.Round == p.Round {
			events = lists.AppendUnique(events, c.Kind+" changed")
		}
	}
	for _, a := range h.Alerts {
		if a.Since == p.At && a.CapturedBy == h.CapturedBy {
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
	interval := ""
	if p.Lower < p.Upper {
		interval = describe.Figure(h.Metric, p.Lower) + " to " + describe.Figure(h.Metric, p.Upper)
	}
	return cmdutil.Row(humanize.UTC(p.At), p.ModelVersion, p.Rows, describe.Figure(h.Metric, p.Accuracy), interval,
		samples, humanize.List(events))
}
