package campaigncmd

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/decide"
)

// maxSpaceChanges is the number of a space's changes that are printed. JSON has them all.
const maxSpaceChanges = 40

// SpacePutCommand returns `hone space put`.
func SpacePutCommand() *cli.Command {
	const details = `

Prints what has changed, and the unfinished campaigns that use an earlier version. Warns if the file
replaces shares that hone space retarget has fitted; --expect refuses an outdated file instead.`
	return cmdutil.PutCommand("space", details, editFlags("space"), func(
		ctx context.Context, cmd *cli.Command, text []byte,
	) error {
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
	})
}

// SpaceHistoryCommand returns `hone space history`.
func SpaceHistoryCommand() *cli.Command {
	return historyCommand("space", "shapes", (*api.Client).SpaceHistory)
}

// SpaceRollbackCommand returns `hone space rollback`.
func SpaceRollbackCommand() *cli.Command {
	const details = `Rows keep the factors and levels that the older version lacks, and renamed ones count for their older
names. The space keeps its present owner and visibility.

Example:
   hone space rollback shapes 3 --reason "the generator cannot draw the new level"`
	return rollbackCommand("space", details, (*api.Client).RollbackSpace, writeSpacePut)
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
