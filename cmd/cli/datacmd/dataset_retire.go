package datacmd

import (
	"context"
	"fmt"
	"io"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
)

func retireDatasetCommand() *cli.Command {
	return &cli.Command{
		Name:      "retire",
		Usage:     "deprecate a dataset version",
		ArgsUsage: "NAME@VERSION",
		Flags:     cmdutil.AuditFlags(),
		Description: `The data stays available, but readers such as hone.dataset in Python get a warning.

Example:
   hone dataset retire loop@3 --reason "half of the labels are mirrored"`,
		Action: cmdutil.OnVersioned("NAME@VERSION", func(
			ctx context.Context, cmd *cli.Command, name string, version int,
		) error {
			if version == 0 {
				return usage.Errorf("a version of %s is required, such as %s@1", name, name)
			}
			d, err := cmdutil.NewClient(cmd).RetireDataset(ctx, name, version, cmdutil.AuditInfo(cmd))
			return cmdutil.ShowResult(cmd, d, err, func(w io.Writer, d *api.Dataset) {
				fmt.Fprintf(w, "dataset %s@%d: %s\n", d.Name, d.Version, humanize.Printable(d.Advisory))
			})
		}),
	}
}
