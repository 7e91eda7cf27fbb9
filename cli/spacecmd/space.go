package spacecmd

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/cli/campaigncmd"
	"hone/cli/cmdutil"
	"hone/cli/flags"
	"hone/loop"
	"hone/report"
	"hone/spec/usage"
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

// spaceShowCommand extends the generic show command with --fitted.
func spaceShowCommand() *cli.Command {
	command := cmdutil.ShowCommand("space")
	command.Description += "\n   hone space show --fitted loop > fitted.yaml"
	command.Flags = []cli.Flag{
		flags.String("fitted", "print the space of `CAMPAIGN` with the ranges and shares of its latest tilt"),
	}
	showOriginal := command.Action
	command.Action = func(ctx context.Context, cmd *cli.Command) error {
		if cmd.IsSet("fitted") {
			return showFittedSpace(ctx, cmd)
		}
		return showOriginal(ctx, cmd)
	}
	return command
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
