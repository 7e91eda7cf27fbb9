package servercmd

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/deletecmd"
	"hone/cmd/cli/flags"
)

// LakeCommand returns `hone lake`.
func LakeCommand() *cli.Command {
	return &cli.Command{
		Name:  "lake",
		Usage: "manage the object store",
		Commands: []*cli.Command{{
			Name:  "gc",
			Usage: "garbage-collect unreferenced objects",
			Flags: []cli.Flag{
				flags.Bool("dry-run", "delete nothing; report what would be deleted if no writes were in progress"),
			},
			Description: `Deleted or revoked data, duplicate uploads, and leftovers of failed operations or lost workers use space until
they are garbage-collected. It is safe to run this at any time, even while workers deliver: writes
in progress are retried. Published versions keep all their data, including samples that were
withdrawn later. Snapshots keep the objects that they reference, but no erased data. The server
collects every day by itself.

Examples:
   hone lake gc --dry-run
   hone lake gc`,
			Action: cmdutil.NoArgs(func(ctx context.Context, cmd *cli.Command) error {
				client, progress := cmdutil.OperationClient(cmd)
				defer progress.Close(ctx)
				out, err := client.CollectLake(ctx, api.Collect{DryRun: cmd.Bool("dry-run")})
				return cmdutil.ShowResult(cmd, out, err, writeCollected)
			}),
		}, deletecmd.ListCommand()},
	}
}

func writeCollected(w io.Writer, out *api.Collected) {
	verb := "DELETED"
	if out.DryRun {
		verb = "GARBAGE"
	}

	cmdutil.WriteList(w, []string{"KIND", verb, "BYTES", "KEPT", "BYTES KEPT"},
		out.Kinds, func(k api.CollectedKind) []string {
			return cmdutil.Row(k.Kind, k.Objects, k.Bytes, k.Kept, k.KeptBytes)
		})
	if s := out.Staged; s.Units+s.Kept > 0 {
		fmt.Fprintf(w, "staged: %d units that are settled (%s), %d that are open (kept)\n",
			s.Units, strings.ToLower(verb), s.Kept)
	}

	if out.Deletions > 0 && out.DryRun {
		fmt.Fprintf(w, "%s to purge; the parts and packs that this rewrites are counted as kept\n",
			cmdutil.CountNoun(out.Deletions, "deletion"))
	} else if out.Deletions > 0 && out.Retention.Cause != "" {
		fmt.Fprintf(w, "%s purged, except from the bucket\n", cmdutil.CountNoun(out.Deletions, "deletion"))
	} else if out.Deletions > 0 {
		fmt.Fprintf(w, "%s purged\n", cmdutil.CountNoun(out.Deletions, "deletion"))
	}

	if out.PinnedBytes > 0 {
		fmt.Fprintf(w, "%d bytes are kept only for the backups in the lake's folder snapshots\n", out.PinnedBytes)
	}
	if out.DroppedSnapshots > 0 {
		fmt.Fprintf(w, "the purge of an erasure makes %s of hone cluster snapshot useless: take a new one afterwards\n",
			cmdutil.CountNoun(out.DroppedSnapshots, "file"))
	}
	if r := out.Retention; r.Days > 0 {
		fmt.Fprintf(w, "%s: it may keep deleted objects for up to %d days\n", r.Cause, r.Days)
	} else if r.Cause != "" {
		fmt.Fprintf(w, "%s: Hone cannot tell how long it keeps deleted objects\n", r.Cause)
	}
	if out.DryRun {
		fmt.Fprintf(w, "nothing was deleted; as of the server's change number %d, lake epoch %d\n", out.Sequence, out.Epoch)
		return
	}
	fmt.Fprintf(w, "as of the server's change number %d; lake epoch %d is open\n", out.Sequence, out.Epoch)
}
