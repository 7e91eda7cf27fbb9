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
	"hone/cli/tableinput"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/usage"
	"hone/loop"
)

func spaceDriftCommand() *cli.Command {
	return &cli.Command{
		Name:      "drift",
		Usage:     "compare observations with the target distribution; exit with 1 on drift",
		ArgsUsage: "NAME[@VERSION]",
		Flags: slices.Concat([]cli.Flag{
			&cli.StringFlag{Name: "since", Usage: "use only observations since `WHEN`: a date, or a duration such as 30d", DefaultText: "all"},
			&cli.StringFlag{Name: "source", Usage: "use only observations from the source `NAME`"},
			&cli.StringFlag{Name: "field", Usage: "compare the table `FILE` without posting it; the format is that of hone observations push"},
			&cli.BoolFlag{Name: "all", Usage: "also show factors that have not drifted"},
		}, tableinput.ColumnFlags(loop.ObservationColumns), []cli.Flag{
			&cli.StringSliceFlag{Name: "ignore", Usage: "skip these `COLUMNS` of the table, comma-separated; '*' skips all unrecognized columns"},
		}, tableinput.ReadingFlags()),
		Description: "A factor has drifted if its observed shares differ significantly from the target. If individual rows\n" +
			"were posted, the command also tests the dependence between pairs of factors, and the slices that the\n" +
			"space names or campaigns boost. The test is anytime-valid: however often you run it, the probability\n" +
			"of ever getting a false alarm is at most 5%. The rows of a group count as one observation.\n\n" +
			"Exit codes: 0 no drift, 1 drift, 2 no result (no observations, an unreadable file or a usage error),\n" +
			"3 space not found, 6 server unavailable.\n\n" +
			"Example:\n   hone space drift shapes --since 30d\n   hone space drift shapes --field week-50.csv",
		Action: func(c *cli.Context) error {
			drift, err := showDrift(c)
			if err != nil {
				return cmdutil.InconclusiveError{Err: err}
			}
			return drifted(&drift)
		},
	}
}

// showDrift prints the drift report. Having no observations is an error, so that a monitoring job does not pass
// for lack of data.
func showDrift(c *cli.Context) (drift api.Drift, err error) {
	args, err := cmdutil.Arguments(c, "NAME")
	if err != nil {
		return drift, err
	}
	name, version, err := cmdutil.ParseVersioned(args[0])
	if err != nil {
		return drift, err
	}
	nothing := "there are no observations of " + name
	if field := c.String("field"); field != "" {
		if c.IsSet("since") || c.IsSet("source") {
			return drift, usage.Errorf("--field cannot be combined with --since or --source, which filter posted observations")
		}
		nothing = field + " has no values for any factor of " + name
		drift, err = fieldDrift(c, name, version, field)
	} else {
		nothing += humanize.Optional(" by %s", c.String("source")) + humanize.Optional(" since %s", c.String("since")) + " (post some with hone observations push)"
		drift, err = cmdutil.NewClient(c).Drift(c.Context, name, api.DriftOptions{Since: c.String("since"), Source: c.String("source"), Version: version})
	}
	if err != nil {
		return drift, err
	}
	if err := cmdutil.Show(c, drift, func(w io.Writer) { writeDrift(w, &drift, c.Bool("all"), retargetHint(c, drift.Space)) }); err != nil {
		return drift, err
	}
	if len(drift.Factors) == 0 {
		return drift, errors.New(humanize.Printable(nothing))
	}
	return drift, nil
}

// drifted returns an error that names what has drifted, or nil.
func drifted(drift *api.Drift) error {
	if !drift.Any() {
		return nil
	}
	drifted := drift.Drifted
	for _, p := range drift.Pairs {
		drifted = append(drifted, strings.Join(p.Factors, " with "))
	}
	for _, s := range drift.Slices {
		if s.Drifted {
			drifted = append(drifted, s.Name)
		}
	}
	return errors.New(humanize.Printable(strings.Join(drifted, ", ")) + " drifted from the target")
}

// retargetHint returns the command that fits the target to the compared data.
func retargetHint(c *cli.Context, space string) string {
	how := "hone space retarget " + space
	if c.String("field") != "" {
		return "hone observations push, and then " + how
	}
	for _, flag := range []string{"since", "source"} {
		if chosen := c.String(flag); chosen != "" {
			how += " --" + flag + " " + humanize.ShellWord(chosen)
		}
	}
	return how
}

func writeDrift(w io.Writer, d *api.Drift, all bool, how string) {
	if len(d.Factors) == 0 {
		return
	}
	fmt.Fprintf(w, "Deployment compared with the target of %s@%d\n", d.Space, d.Version)
	if len(d.Sources) > 0 {
		from := day(d.From, 0) + " to"
		if d.From == d.Until { // the window has no start
			from = "until"
		}
		fmt.Fprintf(w, "observed by %s, %s %s\n", humanize.Printable(strings.Join(d.Sources, ", ")), from, day(d.Until, -time.Microsecond))
	}
	fmt.Fprintln(w)
	var rows [][]string
	var steady []string
	for i := range d.Factors {
		f := &d.Factors[i]
		if !f.Drifted && !all {
			steady = append(steady, fmt.Sprintf("%s (%s observed)", f.Factor, things(f.Things)))
			continue
		}
		rows = append(rows, driftRows(f)...)
	}
	if len(rows) > 0 {
		driftGrid(w, []string{"factor", "level"}, rows)
		fmt.Fprintln(w)
	}
	writeJointDrift(w, d, all)
	cmdutil.WriteOptional(w, "No drift detected: %s\n", steady...)
	strange := newValues(d)
	cmdutil.WriteOptional(w, "Values that the space lacks: %s\n", strange)
	for _, f := range d.Factors {
		if advice := adviseLevels(&f); advice != "" {
			fmt.Fprintln(w, humanize.Printable(advice))
		}
	}
	cmdutil.WriteOptional(w, "Not observed, so drift cannot be detected: %s\n", d.Unobserved...)
	writeRetargetHint(w, d, how, len(steady)+len(d.Unobserved) > 0 || strange != "")
}

// adviseLevels suggests how to extend a factor if a notable share of observed values matches no level.
func adviseLevels(f *api.FactorDrift) string {
	share := lists.SumOf(f.New, func(v api.NewValue) float64 { return v.Things / f.Things })
	if share <= minNewShare {
		return ""
	}
	how := "Add levels for them to " + f.Factor
	if value := f.New[0].Value; strings.HasPrefix(value, "above ") || strings.HasPrefix(value, "below ") {
		how = "Widen the edges of " + f.Factor
	}
	return fmt.Sprintf("They are %s of %s, and no sample can show them. %s, and put the space.", humanize.Percent(share), f.Factor, how)
}

// writeRetargetHint prints the shares that retargeting would set, and the command for it. If apart is set, it
// prints a blank line first.
func writeRetargetHint(w io.Writer, d *api.Drift, how string, apart bool) {
	var all []string
	for i := range d.Factors {
		if f := &d.Factors[i]; f.Drifted && !f.OnlyNew {
			shares := lists.Map(f.Levels, func(l api.LevelDrift) string { return l.Level + " " + humanize.Percent(l.Next) })
			all = append(all, f.Factor+": "+strings.Join(shares, ", "))
		}
	}
	for _, p := range d.Pairs {
		all = append(all, "how "+strings.Join(p.Factors, " and ")+" depend on each other")
	}
	if len(all) == 0 {
		return
	}
	if apart {
		fmt.Fprintln(w)
	}
	cmdutil.Paragraph(w, "", "A fitted target would have "+strings.Join(all, "; ")+".")
	fmt.Fprintf(w, "Follow it:  %s\n", how)
}

// writeJointDrift prints the drift of factor pairs and of slices.
func writeJointDrift(w io.Writer, d *api.Drift, all bool) {
	var rows [][]string
	add := func(name string, target, observed float64, u api.Uses) {
		rows = append(rows, append([]string{name, humanize.Percent(target), humanize.Percent(observed), cmdutil.Difference(observed - target)}, uses(u)...))
	}
	for _, p := range d.Pairs {
		for _, l := range p.Levels {
			add(l.Name, l.Target, l.Observed, l.Uses)
		}
	}
	if len(rows) > 0 {
		fmt.Fprintln(w, "The dependence between these factors differs from the target, regardless of their own shares:")
		driftGrid(w, []string{"levels"}, rows)
		fmt.Fprintln(w)
	}
	rows = nil
	for _, s := range d.Slices {
		if s.Drifted || all {
			add(s.Name, s.Target, s.Observed, s.Uses)
		}
	}
	if len(rows) > 0 {
		fmt.Fprintln(w, "Slices that the space names or campaigns boost:")
		driftGrid(w, []string{"slice"}, rows)
		fmt.Fprintln(w)
	}
}

// driftGrid prints rows of labels (headed by of) followed by shares. It omits empty optional columns.
func driftGrid(w io.Writer, of []string, rows [][]string) {
	head := append(of, "target", "observed", "difference", "requested", "made", "evaluated")
	cmdutil.WriteTable(w, head, rows, "requested", "made", "evaluated")
}

// uses returns the requested, made and evaluated cells of a driftGrid row.
func uses(u api.Uses) []string {
	return []string{cmdutil.Share(u.Requested), cmdutil.Share(u.Made), cmdutil.Share(u.Evaluated)}
}

// minNewShare is the share above which a value that matches no level counts as drift and gets its own row.
const minNewShare = .01

// driftRows returns a factor's table rows, with new values last.
func driftRows(f *api.FactorDrift) (rows [][]string) {
	name := f.Factor
	for _, l := range f.Levels {
		rows = append(rows, append([]string{name, l.Level, humanize.Percent(l.Target), humanize.Percent(l.Observed), cmdutil.Difference(l.Observed - l.Target)}, uses(l.Uses)...))
		name = ""
	}
	add := func(value string, share float64) {
		rows = append(rows, []string{"", value, "", humanize.Percent(share), cmdutil.Difference(share), "", "", ""})
	}
	rest := 0.0
	for _, v := range f.New {
		if share := v.Things / f.Things; share > minNewShare {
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

// newValues lists the most frequent values that the space has no level for.
func newValues(d *api.Drift) string {
	const most = 5
	var all []string
	for _, f := range d.Factors {
		for i, v := range f.New {
			if i == most {
				all = append(all, fmt.Sprintf("%d more of %s", len(f.New)-most, f.Factor))
				break
			}
			all = append(all, fmt.Sprintf("%s (%s)", newValue(f.Factor, v.Value), things(v.Things)))
		}
	}
	return humanize.Printable(strings.Join(all, ", "))
}

func newValue(factor, value string) string {
	if strings.HasPrefix(value, "above ") || strings.HasPrefix(value, "below ") {
		return factor + " " + value
	}
	return factor + "=" + value
}

// things formats an observation count, rounding a fraction of a group up to one.
func things(n float64) string { return humanize.Thousands(int64(math.Round(min(max(n, 1), 1e18)))) }

// day returns the UTC date of a server timestamp plus an offset. Callers need the offset because a window's end is
// exclusive.
func day(at string, later time.Duration) string {
	t, err := time.Parse(time.RFC3339Nano, at)
	if err != nil {
		return at
	}
	return t.Add(later).UTC().Format(time.DateOnly)
}
