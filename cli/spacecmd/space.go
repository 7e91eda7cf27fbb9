package spacecmd

import (
	"io"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/campaigncmd"
	"hone/cli/cmdutil"
)

// SpaceCommand returns `hone space`.
func SpaceCommand() *cli.Command {
	return &cli.Command{
		Name:  "space",
		Usage: "manage spaces (factors, constraints and the target distribution)",
		Subcommands: []*cli.Command{
			spaceInitCommand(),
			cmdutil.PutCommand("space", "", nil, putSpace),
			cmdutil.ShowCommand("space"),
			cmdutil.ListCommand("space"),
			spaceCheckCommand(),
			spacePreviewCommand(),
			spaceDiffCommand(),
			spaceDriftCommand(),
			campaigncmd.SpaceRetargetCommand(),
		},
	}
}

func putSpace(c *cli.Context, text []byte) error {
	put, err := cmdutil.NewClient(c).PutSpace(c.Context, text)
	return cmdutil.ShowResult(c, put, err, func(w io.Writer, put *api.Put) { cmdutil.WritePut(w, "space", put) })
}
