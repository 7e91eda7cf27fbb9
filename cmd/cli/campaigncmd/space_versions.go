package campaigncmd

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/decide"
)

// maxSpaceChanges is the number of a space's changes that are printed. JSON has them all.
const maxSpaceChanges = 40

// SpacePutCommand returns `hone space put`.
func SpacePutCommand() *cli.Command {
	return &cli.Command{
		Name:      "put",
		Usage:     "create or update a space from a YAML or JSON file",
		ArgsUsage: "FILE|-",
		Description: `A changed document becomes the next version; submitting the same content again has no effect.
Validation errors include the line and column.

Prints what has changed, and the unfinished campaigns that use an earlier version. Warns if the file
replaces shares that hone space retarget has fitted; --expect refuses an outdated file instead.

Example:
   hone space put space.yaml`,
		Flags:  editFlags("space"),
		Action: cmdutil.OneArg("FILE", putSpace),
	}
}

func putSpace(ctx context.Context, cmd *cli.Command, path string) error {
	text, err := cmdutil.ReadDocument(cmd, path)
	if err != nil {
		return err
	}
	why, err := readEditFlags(cmd)
	if err != nil {
		return err
	}
	put, err := cmdutil.NewClient(cmd).UpdateSpace(ctx, text, why)
	err = cmdutil.ShowResult(cmd, put, err, writeSpacePut)
	if put.Warning != "" {
		cmdutil.Notef(cmd, "warning: %s", humanize.Printable(put.Warning))
	}
	return err
}

// SpaceHistoryCommand returns `hone space history`.
func SpaceHistoryCommand() *cli.Command {
	return historyCommand("space", "shapes", "NAME",
		func(ctx context.Context, cmd *cli.Command, name string) (api.PolicyHistory, error) {
			return cmdutil.NewClient(cmd).SpaceHistory(ctx, name)
		})
}

// SpaceRollbackCommand returns `hone space rollback`.
func SpaceRollbackCommand() *cli.Command {
	return &cli.Command{
		Name:      "rollback",
		Usage:     "restore an older version of a space as the next version",
		ArgsUsage: "NAME VERSION",
		Description: `No version is ever deleted. The command fails if the latest version already has the same content.

Rows keep the factors and levels that the older version lacks, and renamed ones count for their older
names. The space keeps its present owner and visibility.

Example:
   hone space rollback shapes 3 --reason "the generator cannot draw the new level"`,
		Flags: editFlags("space"),
		Action: cmdutil.TwoArgs("NAME", "VERSION", func(ctx context.Context, cmd *cli.Command, name, number string) error {
			version, err := cmdutil.ParseCount("VERSION", number)
			if err != nil {
				return err
			}
			request, err := readRollback(cmd, version)
			if err != nil {
				return err
			}
			put, err := cmdutil.NewClient(cmd).RollbackSpace(ctx, name, request)
			return cmdutil.ShowResult(cmd, put, err, writeSpacePut)
		}),
	}
}

// writeSpacePut prints the new version, its changes, and the campaigns that do not use it yet.
func writeSpacePut(w io.Writer, put *api.SpacePut) {
	cmdutil.WritePut(w, "space", &put.Put)
	writeSpaceChanges(w, put.Changes)
	if put.Campaigns == nil {
		return
	}
	for _, user := range slices.Concat(put.Campaigns.Following, put.Campaigns.Staying) {
		fmt.Fprintln(w, humanize.Printable(user.Sentence))
	}
}

func writeSpaceChanges(w io.Writer, changes []decide.PolicyChange) {
	for _, line := range humanize.Abbreviate(lists.Map(changes, decide.PolicyChange.String), maxSpaceChanges) {
		fmt.Fprintln(w, "  "+humanize.Printable(line))
	}
}

// writeRoundSpace describes how a round's space differs from the previous round's.
func writeRoundSpace(w io.Writer, d *api.Decision) {
	if len(d.SpaceChanges) > 0 {
		fmt.Fprintf(w, "The space has changed since the previous round, to version %d:\n", d.SpaceVersion)
		writeSpaceChanges(w, d.SpaceChanges)
	}
}
