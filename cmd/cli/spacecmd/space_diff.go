package spacecmd

import (
	"context"
	"io"

	"github.com/urfave/cli/v3"

	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/spacediff"
	"hone/loop"
)

func spaceDiffCommand() *cli.Command {
	return &cli.Command{
		Name:      "diff",
		Usage:     "compare two spaces or versions: levels, shares, constraints and affected campaigns",
		ArgsUsage: "A[@VERSION] B[@VERSION]",
		Description: `Shares are those of the target distribution after applying the constraints. Lists the risk,
protected and boosted slices whose share differs or that B lacks. Factors and levels that were
renamed (key was) are matched with their old names.

Example:
   hone space diff shapes@1 shapes@2`,
		Action: cmdutil.TwoArgs("A", "B", func(ctx context.Context, cmd *cli.Command, a, b string) error {
			var spaces [2]*loop.Space
			for i, arg := range []string{a, b} {
				name, version, err := usage.ParseVersioned(arg)
				if err != nil {
					return err
				}
				spaces[i], err = cmdutil.FetchSpace(ctx, cmd, cmdutil.NewClient(cmd), name, version)
				if err != nil {
					return err
				}
			}

			diff, err := spacediff.Compare(spaces[0], spaces[1])
			if err != nil {
				return err
			}

			// Add the slices that A names or that its campaigns boost, where their share differs in B.
			tracked := spacediff.NewTrackedSlices(spaces[0], spaces[1])
			diff.Campaigns, err = tracked.Boosted(ctx, cmd, func(space string) bool { return space == diff.A })
			if err != nil {
				return err
			}

			diff.Slices, err = tracked.Slices()
			if err != nil {
				return err
			}
			return cmdutil.Show(cmd, diff, func(w io.Writer) { spacediff.Write(w, diff) })
		}),
	}
}
