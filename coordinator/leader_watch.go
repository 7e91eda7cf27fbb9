package coordinator

import (
	"context"

	"hone/coordinator/state"
)

// RemoteLeader returns the leader if it is another node and clients can be redirected to it.
func (c *Coordinator) RemoteLeader() (leader state.Node, ok bool) {
	leader, ok = c.node.Leader()
	return leader, ok && leader.Name != c.node.Name() && leader.URL != ""
}

// LeaderChanged returns a channel that is closed when this node learns of a leader change.
func (c *Coordinator) LeaderChanged() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.leaderChanged
}

// notifyLeaderChanged wakes the waiters on [Coordinator.LeaderChanged].
func (c *Coordinator) notifyLeaderChanged() {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.leaderChanged)
	c.leaderChanged = make(chan struct{})
}

// watchLeader runs until ctx ends. When another node becomes leader, or is heard again after a silence, it calls
// notifyLeaderChanged and, the first time, closes ready.
func (c *Coordinator) watchLeader(ctx context.Context) {
	knownURL := ""
	for {
		// Raft learns the leader first; its URL is known only once it is in the state.
		changed := c.node.Changed()
		leader, ok := c.RemoteLeader()
		switch {
		case !ok || c.node.LeaderSilent():
			knownURL = ""
		case leader.URL != knownURL:
			knownURL = leader.URL
			c.readyOnce.Do(func() { close(c.ready) })
			c.notifyLeaderChanged()
		}

		// Wake on changes of the state only while the leader's URL is unknown.
		if ok || c.node.Leading() {
			changed = nil
		}

		select {
		case <-c.node.LeaderChanged():
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// WhileLeading derives a context that ends with this node's term; leads is false if the node is not the leader. The
// caller must call end.
func (c *Coordinator) WhileLeading(ctx context.Context) (bounded context.Context, end func(), leads bool) {
	t, err := c.currentTerm()
	if err != nil {
		return nil, nil, false
	}
	bounded, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(t.ctx, cancel)
	return bounded, func() {
		stop()
		cancel()
	}, true
}

// LeadsSince returns the state's sequence when this node became leader; leads is false if it is not the leader.
func (c *Coordinator) LeadsSince() (sequence uint64, leads bool) {
	t, err := c.currentTerm()
	if err != nil {
		return 0, false
	}
	return t.startSequence, true
}
