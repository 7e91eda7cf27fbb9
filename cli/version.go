package cli

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"hone/cli/cmdutil"
	"hone/server/buildinfo"
)

func versionCommand() *cli.Command {
	return &cli.Command{
		Name:        "version",
		Usage:       "print the release and commit of this build",
		Description: "Example:\n   hone version --output json",
		Action: cmdutil.NoArgs(func(c *cli.Context) error {
			return cmdutil.Show(c, buildinfo.Current(), func(w io.Writer) { fmt.Fprintln(w, buildinfo.Current()) })
		}),
	}
}
