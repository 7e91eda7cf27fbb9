package replica

import (
	"context"
	"fmt"
	"time"

	"hone/internal/wait"
)

// watchdog detects a stalled log while entries are in flight. A leader with a hung disk keeps sending heartbeats, which
// prevents a failover, but commits nothing (hashicorp/raft issue 503). The watchdog transfers leadership, and stops the
// node if that fails too. It counts ticks rather than elapsed time, so that a suspended process or machine is not
// mistaken for a hung disk.
func (n *Node) watchdog(ctx context.Context) error {
	interval := n.o.HangAfter / 5
	tick := time.NewTicker(interval)
	defer tick.Stop()

	var lastProgress uint64   // the progress last observed
	var stalled time.Duration // time without progress
	transferTried := false
	for {
		if !wait.For(ctx, tick.C) {
			return context.Cause(ctx)
		}

		// raft's applied index includes entries that are only queued for the FSM. Count the FSM's own index too, so
		// that a restarted node with a long backlog does not look stalled.
		progress := n.raft.AppliedIndex() + n.machine.applied.Load()
		if progress != lastProgress || n.inFlight.Load() == 0 || !n.Leading() {
			lastProgress = progress
			stalled = 0
			transferTried = false
			continue
		}

		stalled += interval
		switch {
		case stalled >= 2*n.o.HangAfter && n.o.clustered():
			return fmt.Errorf("the log has stalled for %v, and leadership transfer failed: the disk hangs", stalled)
		case stalled >= n.o.HangAfter && !transferTried && n.o.clustered():
			transferTried = true
			n.o.Logger.Error("the log has stalled: transferring leadership", "for", stalled)
			n.raft.LeadershipTransfer() // the next tick observes the outcome
		}
	}
}
