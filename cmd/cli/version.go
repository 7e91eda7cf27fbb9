package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/urfave/cli/v3"

	"hone/cmd/cli/cmdutil"
	"hone/server/buildinfo"
)

func versionCommand() *cli.Command {
	return &cli.Command{
		Name:        "version",
		Usage:       "print the release and commit of this build",
		Description: "Example:\n   hone version --output json",
		Action: cmdutil.NoArgs(func(_ context.Context, cmd *cli.Command) error {
			return cmdutil.Show(cmd, buildinfo.Current(), func(w io.Writer) { fmt.Fprintln(w, buildinfo.Current()) })
		}),
	}
}
