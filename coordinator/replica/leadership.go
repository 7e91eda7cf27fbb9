package replica

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"hone/internal/wait"
	"hone/loop"
)

// ErrLostLeadership is the cause with which the leader's context is cancelled when its term ends.
var ErrLostLeadership = errors.New("this node is no longer the leader")

// leadershipLoop runs lead once for each term in which this node is the leader. LeaderCh may drop a quick loss and
// regain of leadership, or deliver a stale signal, so every signal is checked against raft's state and term.
func (n *Node) leadershipLoop(ctx context.Context, lead func(context.Context) error) error {
	for {
		if n.raft.State() != raft.Leader {
			if !wait.For(ctx, n.raft.LeaderCh()) {
				return context.Cause(ctx)
			}
			continue
		}

		term := n.raft.CurrentTerm()

		// Apply all entries of earlier terms before acting as leader.
		if err := n.Barrier(); err != nil {
			n.o.Logger.Warn("cannot lead yet", "error", err)
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			continue
		}

		if err := n.machine.fatalError(); err != nil {
			return err
		}

		if err := n.prepareTerm(ctx); err != nil {
			if errors.Is(err, loop.ErrConflict) {
				return fmt.Errorf("lead: %w", err)
			}
			n.o.Logger.Warn("cannot lead yet", "error", err)
			if !wait.Sleep(ctx, time.Second) { // clock skew does not go away quickly (C24)
				return context.Cause(ctx)
			}
			continue
		}

		if err := n.runTerm(ctx, term, lead); err != nil {
			return err
		}
	}
}

// prepareTerm does what must precede serving. After a conflict, this node cannot lead the cluster.
func (n *Node) prepareTerm(ctx context.Context) error {
	if err := n.checkPeersUpgraded(ctx); err != nil {
		return err
	}
	// Register the leader's URL before clients are redirected to it.
	if err := n.Admit(ctx, n.Cluster(), n.metadata()); err != nil {
		return err
	}
	return n.activateMinimum(ctx)
}

// isLeaderIn reports whether this node leads, and still in the given Raft term.
func (n *Node) isLeaderIn(term uint64) bool {
	return n.raft.State() == raft.Leader && n.raft.CurrentTerm() == term
}

// runTerm runs lead, autopilot and the encoding upgrade for one term. It returns nil if the term ends with a loss of
// leadership.
func (n *Node) runTerm(ctx context.Context, term uint64, lead func(context.Context) error) error {
	termCtx, cancel := context.WithCancelCause(ctx)
	var upgrading sync.WaitGroup
	defer upgrading.Wait()
	defer cancel(nil)

	n.serving.Store(term)
	defer n.serving.Store(0)

	upgrading.Go(func() { n.upgrade(termCtx) })
	done := make(chan error, 1)
	go func() { done <- lead(termCtx) }()
	stopPilot := n.pilot.start(termCtx)
	defer stopPilot()

	// Cancel lead when leadership is lost, and wait for it to return.
	for {
		select {
		case <-n.raft.LeaderCh():
			if !n.isLeaderIn(term) {
				cancel(ErrLostLeadership)
			}
		case err := <-done:
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if termCtx.Err() != nil {
				return nil // leadership was lost
			}
			if err == nil {
				err = errors.New("returned before the end of the term")
			}
			return fmt.Errorf("lead: %w", err)
		}
	}
}

// Barrier waits until all previously committed entries are applied on this node. It succeeds only on the leader.
func (n *Node) Barrier() error { return n.wait(n.trackInFlight(n.raft.Barrier(n.o.ProposeTimeout))) }

// trackInFlight counts an entry as in flight until its future resolves, even after the caller has timed out. The
// watchdog can thus detect a stalled log under light load.
func (n *Node) trackInFlight(f raft.Future) raft.Future {
	n.inFlight.Add(1)
	return inFlightFuture{f, n}
}

// inFlightFuture decrements Node.inFlight when its Error returns. Error must therefore be called exactly once.
type inFlightFuture struct {
	raft.Future
	n *Node
}

func (f inFlightFuture) Error() error {
	defer f.n.inFlight.Add(-1)
	return f.Future.Error()
}

// wait waits up to ProposeTimeout for a future, even while the node is stopping. raft is shut down only afterwards, and
// resolves futures until then; a future left over at shutdown would never resolve and would leak a goroutine.
func (n *Node) wait(f raft.Future) error {
	done := make(chan error, 1)
	go func() { done <- f.Error() }()
	select {
	case err := <-done:
		return err
	case <-time.After(n.o.ProposeTimeout):
		return fmt.Errorf("no answer within %v", n.o.ProposeTimeout)
	}
}
