package spacecmd

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/flags"
	"hone/cli/tableinput"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/usage"
	"hone/loop"
)

// spaceDriftCommand returns `hone space drift`, which compares the factor values observed in deployment with the shares
// that the space assumes, its target. To retarget is to fit those shares to the observations.
//
// In the report, Things is a number of independent observations (a group of rows counts as one), and a factor's New
// values are those observed that match none of its levels, the most frequent first.
func spaceDriftCommand() *cli.Command {
	return &cli.Command{
		Name:      "drift",
		Usage:     "compare observations with the target distribution; exit with 1 on drift",
		ArgsUsage: "[NAME[@VERSION]]",
		Flags: slices.Concat([]cli.Flag{
			flags.OptionalString("since",
				"use only observations since `WHEN`: a date, or a duration such as 30d", "all"),
			flags.String("source", "use only observations from the source `NAME`"),
			flags.String("field",
				"compare the table `FILE` without posting it; the format is that of hone observations push"),
			flags.Bool("all", "also show factors that have not drifted"),
		}, tableinput.ColumnFlags(loop.ObservationColumns), []cli.Flag{
			flags.Strings("ignore",
				"skip these `COLUMNS` of the table, comma-separated; '*' skips all unrecognized columns"),
		}, tableinput.ReadFlags()),
		Description: `A factor has drifted if its observed shares differ significantly from the target. If individual rows
were posted, the command also tests the dependence between pairs of factors, and the slices that the
space names or campaigns boost. The test is anytime-valid: however often you run it, the probability
of ever getting a false alarm is at most 5%. The rows of a group count as one observation.

Exit codes: 0 no drift, 1 drift, 2 no result (no observations, an unreadable file or a usage error),
3 space not found, 6 server unavailable.

Example:
   hone space drift shapes --since 30d
   hone space drift shapes --field week-50.csv`,
		Action: func(c *cli.Context) error {
			drift, err := showDrift(c)
			if err != nil {
				return cmdutil.InconclusiveError{Err: err} // so that exit code 1 always means drift
			}
			return driftError(&drift)
		},
	}
}

// showDrift prints the drift report. Having no observations is an error, so that a monitoring job does not pass
// for lack of data.
func showDrift(c *cli.Context) (drift api.Drift, err error) {
	name, version, err := cmdutil.SpaceArgument(c)
	if err != nil {
		return drift, err
	}

	noData := "there are no observations of " + name
	if field := c.String("field"); field != "" {
		if c.IsSet("since") || c.IsSet("source") {
			return drift, usage.Errorf(
				"--field cannot be combined with --since or --source, which filter posted observations")
		}
		noData = field + " has no values for any factor of " + name
		drift, err = fieldDrift(c, name, version, field)
	} else {
		options := api.DriftOptions{Since: c.String("since"), Source: c.String("source"), Version: version}
		noData += humanize.Optional(" by %s", options.Source) + humanize.Optional(" since %s", options.Since) +
			" (post some with hone observations push)"
		drift, err = cmdutil.NewClient(c).Drift(c.Context, name, options)
	}
	if err != nil {
		return drift, err
	}

	write := func(w io.Writer) { writeDrift(w, &drift, c.Bool("all"), retargetHint(c, drift.Space)) }
	if err := cmdutil.Show(c, drift, write); err != nil {
		return drift, err
	}
	if len(drift.Factors) == 0 {
		return drift, errors.New(humanize.Printable(noData))
	}
	return drift, nil
}

// driftError returns an error that names what has drifted, or nil.
func driftError(drift *api.Drift) error {
	if !drift.Any() {
		return nil
	}

	names := drift.Drifted
	for _, p := range drift.Pairs { // only drifted pairs are listed
		names = append(names, strings.Join(p.Factors, " with "))
	}

	for _, s := range drift.Slices {
		if s.Drifted {
			names = append(names, s.Name)
		}
	}
	return errors.New(humanize.Printable(humanize.List(names)) + " drifted from the target")
}

// retargetHint returns the command that fits the target to the compared data.
func retargetHint(c *cli.Context, space string) string {
	command := "hone space retarget " + space
	if c.String("field") != "" {
		return "hone observations push, and then " + command
	}
	for _, flag := range []string{"since", "source"} {
		if value := c.String(flag); value != "" {
			command += " --" + flag + " " + humanize.ShellQuote(value)
		}
	}
	return command
}

// writeDrift prints a drift report. If all is set, its tables also have the factors and slices that have not drifted.
func writeDrift(w io.Writer, d *api.Drift, all bool, retargetCommand string) {
	if len(d.Factors) == 0 {
		return
	}

	fmt.Fprintf(w, "Deployment compared with the target of %s@%d\n", d.Space, d.Version)
	if len(d.Sources) > 0 {
		from := utcDate(d.From, 0) + " to"
		if hasNoStart := d.From == d.Until; hasNoStart {
			from = "until"
		}
		fmt.Fprintf(w, "observed by %s, %s %s\n",
			humanize.Printable(humanize.List(d.Sources)), from, utcDate(d.Until, -time.Microsecond))
	}

	// Drifted factors go into a table. Without --all, the others are only named below it.
	fmt.Fprintln(w)
	var rows [][]string
	var stable []string
	for i := range d.Factors {
		f := &d.Factors[i]
		if !f.Drifted && !all {
			stable = append(stable, fmt.Sprintf("%s (%s observed)", f.Factor, countText(f.Things)))
			continue
		}
		rows = append(rows, factorRows(f)...)
	}

	if len(rows) > 0 {
		writeDriftTable(w, []string{"factor", "level"}, rows)
		fmt.Fprintln(w)
	}

	writeJointDrift(w, d, all)
	cmdutil.WriteOptional(w, "No drift detected: %s\n", stable...)
	unlisted := listUnmatchedValues(d)
	cmdutil.WriteOptional(w, "Values that the space lacks: %s\n", unlisted)

	for _, f := range d.Factors {
		if advice := adviseLevels(&f); advice != "" {
			fmt.Fprintln(w, humanize.Printable(advice))
		}
	}
	cmdutil.WriteOptional(w, "Not observed, so drift cannot be detected: %s\n", d.Unobserved...)

	needsBlankLine := len(stable)+len(d.Unobserved) > 0 || unlisted != ""
	writeRetargetHint(w, d, retargetCommand, needsBlankLine)
}

// adviseLevels suggests how to extend a factor if a notable share of observed values matches no level.
func adviseLevels(f *api.FactorDrift) string {
	share := lists.SumOf(f.New, func(v api.NewValue) float64 { return v.Things / f.Things })
	if share <= minUnmatchedShare {
		return ""
	}
	advice := "Add levels for them to " + f.Factor
	if isOutOfRange(f.New[0].Value) {
		advice = "Widen the edges of " + f.Factor
	}
	return fmt.Sprintf("They are %s of %s, and no sample can show them. %s, and put the space.",
		humanize.Percent(share), f.Factor, advice)
}

// writeRetargetHint prints the shares that retargeting would set, and the command for it. If blankLine is set, it
// prints a blank line first.
func writeRetargetHint(w io.Writer, d *api.Drift, command string, blankLine bool) {
	var changes []string
	for i := range d.Factors {
		// Retargeting cannot help if only new values have drifted. Next is a level's share after retargeting.
		if f := &d.Factors[i]; f.Drifted && !f.OnlyNew {
			shares := lists.Map(f.Levels, func(l api.LevelDrift) string {
				return l.Level + " " + humanize.Percent(l.Next)
			})
			changes = append(changes, f.Factor+": "+humanize.List(shares))
		}
	}

	for _, p := range d.Pairs {
		changes = append(changes, "how "+strings.Join(p.Factors, " and ")+" depend on each other")
	}

	if len(changes) == 0 {
		return
	}
	if blankLine {
		fmt.Fprintln(w)
	}
	cmdutil.Paragraph(w, "", "A fitted target would have "+strings.Join(changes, "; ")+".")
	fmt.Fprintf(w, "Follow it:  %s\n", command)
}

// writeJointDrift prints the drift of factor pairs and of slices.
func writeJointDrift(w io.Writer, d *api.Drift, all bool) {
	var rows [][]string
	for _, p := range d.Pairs {
		for _, l := range p.Levels {
			rows = append(rows, driftRow(l.Target, l.Observed, l.Uses, l.Name))
		}
	}

	if len(rows) > 0 {
		fmt.Fprintln(w, "The dependence between these factors differs from the target, regardless of their own shares:")
		writeDriftTable(w, []string{"levels"}, rows)
		fmt.Fprintln(w)
	}

	rows = nil
	for _, s := range d.Slices {
		if s.Drifted || all {
			rows = append(rows, driftRow(s.Target, s.Observed, s.Uses, s.Name))
		}
	}

	if len(rows) > 0 {
		fmt.Fprintln(w, "Slices that the space names or campaigns boost:")
		writeDriftTable(w, []string{"slice"}, rows)
		fmt.Fprintln(w)
	}
}

// writeDriftTable prints rows that have the given label columns, followed by shares. It omits empty optional columns.
func writeDriftTable(w io.Writer, labels []string, rows [][]string) {
	head := append(labels, "target", "observed", "difference", "requested", "made", "evaluated")
	cmdutil.WriteTable(w, head, rows, "requested", "made", "evaluated")
}

// driftRow returns a row for writeDriftTable: the labels, followed by the shares. uses has the shares of the same level
// or slice in the training and evaluation data.
func driftRow(target, observed float64, uses api.Uses, labels ...string) []string {
	return append(labels,
		humanize.Percent(target),
		humanize.Percent(observed),
		cmdutil.Difference(observed-target),
		cmdutil.Share(uses.Requested),
		cmdutil.Share(uses.Made),
		cmdutil.Share(uses.Evaluated))
}

// minUnmatchedShare is the share above which values that match no level matter: one such value then gets its own row,
// and all of a factor's together get advice.
const minUnmatchedShare = .01

// factorRows returns a factor's table rows, with new values last.
func factorRows(f *api.FactorDrift) (rows [][]string) {
	name := f.Factor
	for _, l := range f.Levels {
		rows = append(rows, driftRow(l.Target, l.Observed, l.Uses, name, l.Level))
		name = "" // only the first row names the factor
	}

	// A new value has no target share. Rare ones share one row.
	add := func(value string, share float64) {
		rows = append(rows, []string{"", value, "", humanize.Percent(share), cmdutil.Difference(share), "", "", ""})
	}
	rest := 0.0
	for _, v := range f.New {
		if share := v.Things / f.Things; share > minUnmatchedShare {
			add(v.Value, share)
		} else {
			rest += share
		}
	}

	if rest > 0 {
		add("(other)", rest)
	}
	return rows
}

// listUnmatchedValues lists the most frequent values that the space has no level for.
func listUnmatchedValues(d *api.Drift) string {
	const maxShown = 5
	var values []string
	for _, f := range d.Factors {
		for i, v := range f.New {
			if i == maxShown {
				values = append(values, fmt.Sprintf("%d more of %s", len(f.New)-maxShown, f.Factor))
				break
			}
			values = append(values, fmt.Sprintf("%s (%s)", describeValue(f.Factor, v.Value), countText(v.Things)))
		}
	}
	return humanize.Printable(humanize.List(values))
}

// isOutOfRange reports whether a new value stands for the numbers beyond a factor's edges, as "above 10" does.
func isOutOfRange(value string) bool {
	return strings.HasPrefix(value, "above ") || strings.HasPrefix(value, "below ")
}

func describeValue(factor, value string) string {
	if isOutOfRange(value) {
		return factor + " " + value
	}
	return factor + "=" + value
}

// countText formats an observation count, rounding a fraction of a group up to one. The cap keeps it within an int64.
func countText(n float64) string { return humanize.Thousands(int64(math.Round(min(max(n, 1), 1e18)))) }

// utcDate returns the UTC date of a server timestamp plus an offset. Callers need the offset because a window's end is
// exclusive.
func utcDate(timestamp string, offset time.Duration) string {
	t, err := time.Parse(time.RFC3339Nano, timestamp)
	if err != nil {
		return timestamp
	}
	return t.Add(offset).UTC().Format(time.DateOnly)
}
