package replica

import (
	"context"
	"time"

	"hone/internal/wait"
)

// takeSnapshot makes raft store a snapshot now.
func (n *Node) takeSnapshot(ctx context.Context) error {
	// raft may never resolve the future if it is shut down meanwhile.
	taken := make(chan error, 1)
	go func() { taken <- n.raft.Snapshot().Error() }()
	select {
	case err := <-taken:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// longReplay is the number of entries from which a snapshot shortens the next start.
const longReplay = 256

// snapshotAfterReplay implements Options.RestartsOften. A failure costs only time, so it does not stop the node.
func (n *Node) snapshotAfterReplay(ctx context.Context) error {
	stored, _ := n.log.snapshots.newest()
	last := n.raft.LastIndex()
	if last < stored+longReplay {
		return nil
	}

	for n.raft.AppliedIndex() < last {
		if !wait.Sleep(ctx, 100*time.Millisecond) {
			return nil
		}
	}
	if err := n.takeSnapshot(ctx); err != nil && ctx.Err() == nil {
		n.o.Logger.Warn("cannot take a snapshot after the start", "error", err)
	}
	return nil
}
