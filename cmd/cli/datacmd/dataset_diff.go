package datacmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/loop/sample"
	"hone/server/report/describe"
)

func datasetDiffCommand() *cli.Command {
	return &cli.Command{
		Name:      "diff",
		Usage:     "compare the contents and provenance of two dataset versions",
		ArgsUsage: "A[@VERSION] B[@VERSION]",
		Description: `Shares are unweighted sample counts, which is what a model sees in training.

Example:
   hone dataset diff loop@3 loop@4`,
		Action: func(ctx context.Context, cmd *cli.Command) error {
			name, version, second, err := twoVersions(ctx, cmd)
			if err != nil {
				return err
			}
			d, err := cmdutil.RetryingClient(cmd).DiffDatasets(ctx, name, version, second)
			return cmdutil.ShowResult(cmd, d, err, writeDatasetDiff)
		},
	}
}

// twoVersions parses the two dataset arguments. If the first has no version, it resolves to the latest. The second is
// only validated, because DiffDatasets takes it as text.
func twoVersions(ctx context.Context, cmd *cli.Command) (name string, version int, second string, err error) {
	args, err := cmdutil.Arguments(cmd, "A", "B")
	if err != nil {
		return "", 0, "", err
	}

	name, version, err = usage.ParseVersioned(args[0])
	if err != nil {
		return "", 0, "", err
	}
	if _, _, err := usage.ParseVersioned(args[1]); err != nil {
		return "", 0, "", err
	}
	if version == 0 {
		d, err := cmdutil.NewClient(cmd).Dataset(ctx, name, 0)
		return name, d.Version, args[1], err
	}
	return name, version, args[1], nil
}

// writeDatasetDiff compares the versions d.A and d.B. In each two-element array, index 0 is A and index 1 is B.
func writeDatasetDiff(w io.Writer, d *api.DatasetDiff) {
	fmt.Fprintf(w, "%s has %s, %s has %s\n",
		d.A, humanize.Count(d.Samples[0], "sample"), d.B, humanize.Thousands(d.Samples[1]))

	training := sample.Train.String()
	onlyOneIsTraining := (d.Splits[0] == training) != (d.Splits[1] == training)
	if d.Shared > 0 && onlyOneIsTraining {
		fmt.Fprintf(w,
			"Warning: %s samples of %s have the same content as samples of %s, although one is for training and the other for evaluation.\n",
			humanize.Thousands(d.Shared), d.B, d.A)
	} else if d.Shared > 0 {
		fmt.Fprintf(w, "%s samples of %s have the same content as samples of %s.\n",
			humanize.Thousands(d.Shared), d.B, d.A)
	}

	// Show the generators by version. d.Versions does not count imported samples, which have no generator ("none"), so
	// if there are any, show the shares by generator as well.
	hasImported := slices.ContainsFunc(d.Generators, func(share api.ShareDiff) bool {
		return strings.HasPrefix(share.Name, "none")
	})
	generators := d.Versions
	if len(generators) == 0 || hasImported {
		generators = slices.Concat(d.Generators, d.Versions)
	}

	// writeSection prints a table of the shares that differ between the two versions. If none differs it says so,
	// except for settings and gates. Difference returns "" for a change that rounds to zero.
	writeSection := func(name string, shares []api.ShareDiff) {
		var rows [][]string
		for _, share := range shares {
			if change := describe.Difference(share.B - share.A); change != "" {
				rows = append(rows, []string{share.Name, humanize.Percent(share.A), humanize.Percent(share.B), change})
			}
		}

		if len(rows) > 0 {
			fmt.Fprintln(w)
			cmdutil.WriteTable(w, []string{name, d.A, d.B, "difference"}, rows)
			if name == "gates" {
				cmdutil.WriteFields(w, cmdutil.SetupFields(d.GateSetups)...)
			}
		} else if len(shares) > 0 && name != "settings" && name != "gates" {
			fmt.Fprintf(w, "\nNo %s differs in its share.\n", name)
		}
	}

	writeSection("factor", d.Factors)
	writeSection("slice", d.Slices)
	writeSection("generator", generators)
	writeSection("settings", d.Settings)
	writeSection("gates", d.Gates)
	writeSection("policy", d.Policies)
}
