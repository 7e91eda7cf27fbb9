package servercmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"hone/api"
	"hone/coordinator/replica"
	"hone/dataset/lake"
	"hone/loop"
)

// restoreLatest restores the newest usable snapshot in the lake. It skips a corrupt or incomplete one with a warning;
// any other error, such as a failed download, must not silently select an older state.
func restoreLatest(
	ctx context.Context, store *lake.Lake, warnings io.Writer, restore func(io.Reader) (api.Snapshot, error),
) (api.Snapshot, error) {
	stored, err := store.PeriodicSnapshots().Snapshots(ctx)
	if err != nil {
		return api.Snapshot{}, err
	}

	for _, timestamp := range stored {
		content, err := readSnapshot(ctx, store, timestamp)
		if err != nil {
			return api.Snapshot{}, fmt.Errorf("read %s: %w", lake.SnapshotPath(timestamp), err)
		}
		info, err := restore(bytes.NewReader(content))
		if _, unusable := errors.AsType[replica.UnusableSnapshot](err); !unusable {
			return info, err
		}
		fmt.Fprintf(warnings, "skipping %s: %v\n", lake.SnapshotPath(timestamp), err)
	}
	return api.Snapshot{}, loop.NotFound("--latest",
		"the lake has no usable snapshot: check --lake, or restore a FILE from hone cluster snapshot")
}

func readSnapshot(ctx context.Context, store *lake.Lake, timestamp time.Time) ([]byte, error) {
	r, err := store.PeriodicSnapshots().OpenSnapshot(ctx, timestamp)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}
