package servercmd

import (
	"context"
	"fmt"
	"io"
	"time"

	"hone/cmd/cli/cmdutil"
	"hone/coordinator/deletionlog"
	"hone/coordinator/state"
	"hone/dataset/lake"
	"hone/internal/humanize"
)

// reportMissedDeletions lists the deletions that the restored node will repeat when it starts (C35).
func reportMissedDeletions(ctx context.Context, w io.Writer, store *lake.Lake, restored *state.State) {
	if restored.Version() < state.RecordingDeletions {
		defer fmt.Fprintln(w, "Releases before 0.7 left a record only of erased imported examples. "+
			"Repeat any other deletion that such a release made after the snapshot.")
	}

	missed, err := deletionlog.FindMissed(ctx, store, func(read func(*state.State)) { read(restored) })
	if err != nil {
		fmt.Fprintf(w, "Warning: cannot list the lake's deletions, which the node must repeat before it serves data: %v\n", err)
		return
	}
	if len(missed) == 0 {
		return
	}

	fmt.Fprintln(w, "The snapshot lacks these deletions and erasures. The node repeats them before it serves any data:")
	cmdutil.WriteList(w, []string{"TIME", "KIND", "NAME", "FILE", "REASON"}, missed, func(m deletionlog.Missed) []string {
		if m.Damage != nil {
			return []string{"unknown", "unknown", "", m.Path, "the file is damaged: restore it from a backup, or delete it"}
		}
		at := humanize.UTC(time.UnixMicro(m.At).UTC().Format(time.RFC3339))
		return cmdutil.Row(at, string(m.Kind), m.Subject(), m.Path, m.Reason)
	})
	fmt.Fprintln(w, "To keep a dataset or campaign that was deleted by mistake, delete its file from the lake before you start the node.")
}
