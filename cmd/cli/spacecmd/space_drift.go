package spacecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/tableinput"
	"hone/internal/humanize"
	"hone/loop"
	"hone/server/report/describe"
)

// spaceDriftCommand returns `hone space drift`, which compares the factor values observed in deployment with the shares
// that the space assumes, its target. To retarget is to fit those shares to the observations.
func spaceDriftCommand() *cli.Command {
	return &cli.Command{
		Name:      "drift",
		Usage:     "compare observations with the target distribution; exit with 1 on drift",
		ArgsUsage: "[NAME[@VERSION]]",
		Flags: slices.Concat(cmdutil.ObservationFlags(), []cli.Flag{
			flags.String("field",
				"compare the table `FILE` without posting it; the format is that of hone observations push"),
			flags.Bool("all", "also show factors that have not drifted"),
		}, tableinput.ColumnFlags(loop.ObservationColumns), []cli.Flag{
			flags.Strings("ignore",
				"skip these `COLUMNS` of the table, comma-separated; '*' skips all unrecognized columns"),
		}, tableinput.ReadFlags()),
		Description: `Compares the week that ends with the newest observations. A level has drifted if its share differs
from the target significantly, by five points, and by 2.5 times its usual change in a week. With
--since, --field or a single post, every significant difference is drift. If individual rows were
posted, the command also tests the dependence between pairs of factors, and the slices that the space
names or campaigns boost. The rows of a group count as one observation.

Exit codes: 0 no drift, 1 drift, 2 no result (no observations, an unreadable file or a usage error),
3 space not found, 6 server unavailable.

Example:
   hone space drift shapes --since 30d
   hone space drift shapes --field week-50.csv`,
		Action: func(ctx context.Context, cmd *cli.Command) error {
			drift, err := showDrift(ctx, cmd)
			if err != nil {
				return cmdutil.InconclusiveError{Err: err} // so that exit code 1 always means drift
			}
			return driftError(&drift)
		},
	}
}

// showDrift prints the drift report. Having no observations is an error, so that a monitoring job does not pass
// for lack of data.
func showDrift(ctx context.Context, cmd *cli.Command) (drift api.Drift, err error) {
	name, version, err := cmdutil.SpaceArgument(ctx, cmd)
	if err != nil {
		return drift, err
	}

	noData := "there are no observations of " + name
	if field := cmd.String("field"); field != "" {
		if cmd.IsSet("since") || cmd.IsSet("source") {
			return drift, usage.Errorf(
				"--field cannot be combined with --since or --source, which filter posted observations")
		}
		noData = field + " has no values for any factor of " + name
		drift, err = fieldDrift(ctx, cmd, name, version, field)
	} else {
		options := api.DriftOptions{Since: cmd.String("since"), Source: cmd.String("source"), Version: version}
		isStructured := slices.Contains([]string{cmdutil.OutputJSON, cmdutil.OutputYAML}, cmd.String("output"))
		options.Brief = !cmd.Bool("all") && !isStructured
		noData += humanize.Optional(" by %s", options.Source) + humanize.Optional(" since %s", options.Since) +
			" (post some with hone observations push)"
		drift, err = cmdutil.NewClient(cmd).Drift(ctx, name, options)
	}
	if err != nil {
		return drift, err
	}

	write := func(w io.Writer) { writeDrift(w, &drift, cmd.Bool("all"), retargetHint(cmd, drift.Space)) }
	if err := cmdutil.Show(cmd, drift, write); err != nil {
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
func retargetHint(cmd *cli.Command, space string) string {
	command := "hone space retarget " + space
	if cmd.String("field") != "" {
		return "hone observations push, and then " + command
	}
	for _, flag := range []string{"since", "source"} {
		if value := cmd.String(flag); value != "" {
			command += " --" + flag + " " + humanize.ShellQuote(value)
		}
	}
	return command
}

// writeDrift prints a drift report. If all is set, its tables also have the factors and slices that have not drifted.
func writeDrift(w io.Writer, drift *api.Drift, all bool, retargetCommand string) {
	d := describe.Drift(drift, all)
	if d == nil {
		return
	}
	fmt.Fprintln(w, humanize.Printable(d.Title))
	cmdutil.WriteDocument(w, d)
	if describe.CanRetarget(drift) {
		fmt.Fprintf(w, "\nFollow it:  %s\n", retargetCommand)
	}
}
