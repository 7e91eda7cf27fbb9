package replica

import (
	"context"
	"sync"

	"hone/coordinator/state"
)

// reader is the sender of a request, who may not see every private resource (C39).
type reader struct {
	canSee func(owner string) bool

	// view caches the reader's part of the state, so that a handler that reads the state for each of many samples
	// filters it only once. The cache is valid while changed equals machine.changed, which every applied entry
	// replaces.
	mu      sync.Mutex
	view    *state.State
	changed chan struct{}
}

type readerKey struct{}

// WithReader returns a context for which [Node.ViewAs], [Node.ProposeWithRetry] and the rejections of [Node.Propose]
// show only the private resources of some owners. canSee must take no lock.
func WithReader(ctx context.Context, canSee func(owner string) bool) context.Context {
	return context.WithValue(ctx, readerKey{}, &reader{canSee: canSee})
}

// ViewAs is [Node.View] with the part of the state that the context's reader may see. A context without a reader is the
// server's own, and sees everything.
func (n *Node) ViewAs(ctx context.Context, read func(*state.State)) {
	n.View(func(s *state.State) { read(n.Visible(ctx, s)) })
}

// Visible returns the reader's part of the state s, within a call of [Node.View].
func (n *Node) Visible(ctx context.Context, s *state.State) *state.State {
	r, ok := ctx.Value(readerKey{}).(*reader)
	if !ok {
		return s
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.changed != n.machine.changed {
		r.view = s.VisibleTo(r.canSee)
		r.changed = n.machine.changed
	}
	return r.view
}

// Redact returns a command's rejection, reworded if necessary so that it reveals nothing that the context's reader may
// not see.
func (n *Node) Redact(ctx context.Context, c *state.Command, rejection state.Refused) state.Refused {
	fromClient := c.By != nil || c.Delete != nil

	// The server retries after these rejections, so they must keep their reason. They quote nothing but the command.
	retried := rejection.Reason == state.EpochClosed || (rejection.Reason == state.Stale && c.Delete != nil)
	if !fromClient || retried {
		return rejection
	}

	n.View(func(s *state.State) {
		if view := n.Visible(ctx, s); view.Partial() {
			rejection = view.Redact(c, rejection.Reason, n.o.Hooks.Now().UnixMicro())
		}
	})
	return rejection
}
