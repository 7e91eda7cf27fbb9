package cli

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"hone/internal/buildinfo"
	"hone/internal/cli/cmdutil"
)

func versionCommand() *cli.Command {
	return &cli.Command{
		Name:        "version",
		Usage:       "print the release and commit of this build",
		Description: "Example:\n   hone version --output json",
		Action: func(c *cli.Context) error {
			if _, err := cmdutil.Arguments(c); err != nil {
				return err
			}
			return cmdutil.Show(c, buildinfo.Current(), func(w io.Writer) { fmt.Fprintln(w, buildinfo.Current()) })
		},
	}
}
