package spacecmd

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/campaigncmd"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/loop"
	"hone/server/report"
)

// SpaceCommand returns `hone space`.
func SpaceCommand() *cli.Command {
	return &cli.Command{
		Name:  "space",
		Usage: "manage spaces (factors, constraints and the target distribution)",
		Commands: []*cli.Command{
			spaceInitCommand(),
			campaigncmd.SpacePutCommand(),
			spaceShowCommand(),
			cmdutil.ListCommand("space"),
			campaigncmd.SpaceHistoryCommand(),
			spaceCheckCommand(),
			spacePreviewCommand(),
			spaceDiffCommand(),
			campaigncmd.SpaceRollbackCommand(),
			spaceDriftCommand(),
			campaigncmd.SpaceRetargetCommand(),
		},
	}
}

func spaceShowCommand() *cli.Command {
	return &cli.Command{
		Name:      "show",
		Usage:     "print a space's original document",
		ArgsUsage: "[NAME[@VERSION]]",
		Description: `VERSION defaults to the latest.

Example:
   hone space show shapes > space.yaml
   hone space show --fitted loop > fitted.yaml`,
		Flags: []cli.Flag{
			flags.String("fitted", "print the space of `CAMPAIGN` with the ranges and shares of its latest tilt"),
		},
		Action: showSpace,
	}
}

func showSpace(ctx context.Context, cmd *cli.Command) error {
	if cmd.IsSet("fitted") {
		return showFittedSpace(ctx, cmd)
	}

	name, version, err := cmdutil.SpaceArgument(ctx, cmd)
	if err != nil {
		return err
	}
	d, err := cmdutil.NewClient(cmd).ShowSpace(ctx, name, version)
	return cmdutil.ShowResult(cmd, d, err, func(w io.Writer, d *api.Definition) {
		fmt.Fprintln(w, strings.TrimSuffix(d.Document, "\n"))
	})
}

func showFittedSpace(ctx context.Context, cmd *cli.Command) error {
	campaign := cmd.String("fitted")
	if cmd.NArg() > 0 || campaign == "" {
		return usage.Errorf("--fitted takes a campaign, which determines the space: hone space show --fitted CAMPAIGN")
	}

	document, err := report.FittedSpace(ctx, cmdutil.NewClient(cmd), campaign)
	if err != nil {
		return err
	}
	if document == nil {
		return loop.NotFound("--fitted", "no round of campaign %s is tilted (reweighted by sample scores): see hone round explain %[1]s", campaign)
	}

	return cmdutil.Show(cmd, map[string]string{"document": string(document)}, func(w io.Writer) {
		fmt.Fprintln(w, strings.TrimSuffix(string(document), "\n"))
	})
}
