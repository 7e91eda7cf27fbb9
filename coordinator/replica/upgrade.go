package replica

import (
	"context"
	"fmt"
	"time"

	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/loop"
)

// upgrade completes a rolling upgrade. While this node is the leader, it activates the latest encoding version that all
// nodes support, as soon as they do (C25).
func (n *Node) upgrade(ctx context.Context) {
	for {
		changed := n.Changed()
		active, supported, err := n.versions()
		if active >= n.o.MaxVersion {
			return
		}

		if err == nil && supported > active {
			_, err = n.Propose(ctx, state.Command{RaiseVersion: &state.RaiseVersion{To: supported}})
			if err == nil {
				n.o.Logger.Info("encoding version raised", "version", supported)
				continue
			}
		}

		if err != nil && ctx.Err() == nil {
			n.o.Logger.Warn("cannot raise the encoding version", "error", err)
		}

		// Retry periodically even without a state change, because a proposal's result may have been lost.
		select {
		case <-changed:
		case <-time.After(time.Second):
		case <-ctx.Done():
			return
		}
	}
}

// checkPeersUpgraded returns a conflict if a node that is older than the previous release is running. The entries of
// this node would stop it, so this node must not lead (C25).
func (n *Node) checkPeersUpgraded(ctx context.Context) error {
	for _, node := range n.nodesBehindMinimum() {
		if node.Name == n.o.Name {
			continue
		}
		status, err := n.fetchStatus(ctx, node.URL)
		isRunning := err == nil && status.Instance == node.Instance
		if isRunning && status.Version < state.MinimumVersion {
			return loop.Conflict("version",
				"node %s runs a release that is too old for a rolling upgrade to this one: "+
					"stop all nodes, upgrade them, and start them again", node.Name)
		}
	}
	return nil
}

// activateMinimum raises a new cluster, or one that an old release has left, to at least state.MinimumVersion. Other
// nodes cannot register their new build until a leader serves, and may be gone for good, so their registrations are
// raised first. One that returns with its old build stops, and tells its operator to upgrade it.
func (n *Node) activateMinimum(ctx context.Context) error {
	if n.EncodingVersion() >= state.MinimumVersion {
		return nil
	}

	for _, node := range n.nodesBehindMinimum() {
		node.Version = state.MinimumVersion
		if _, err := n.Propose(ctx, state.Command{RegisterNode: &state.RegisterNode{Node: node}}); err != nil {
			return err
		}
	}

	_, supported, err := n.versions()
	if err != nil {
		return err
	}
	raise := &state.RaiseVersion{To: max(supported, state.MinimumVersion)}
	_, err = n.Propose(ctx, state.Command{RaiseVersion: raise})
	return err
}

// nodesBehindMinimum returns the nodes whose registered build does not support state.MinimumVersion.
func (n *Node) nodesBehindMinimum() (behind []state.Node) {
	n.View(func(s *state.State) { behind = s.NodesBehind(state.MinimumVersion) })
	return behind
}

// versions returns the active encoding version and the latest that every member supports. An unregistered member is
// assumed to support only the first version.
func (n *Node) versions() (active, supported int, err error) {
	configuration := n.raft.GetConfiguration()
	if err := n.wait(configuration); err != nil {
		return 0, 0, fmt.Errorf("read the members: %w", err)
	}

	supported = n.o.MaxVersion
	n.View(func(s *state.State) {
		active = s.Version()
		for _, member := range configuration.Configuration().Servers {
			registered, ok := s.Node(string(member.ID))
			if !ok {
				registered.Version = state.FirstVersion
			}
			supported = min(supported, registered.Version)
		}
	})
	return active, supported, nil
}

// checkVersion rejects a command that needs a later encoding version than the active one (C25). In the log it would
// stop the nodes that do not support that version.
func (n *Node) checkVersion(c *state.Command) error {
	if fault.Planted("write a version that is not in force") {
		return nil
	}

	var refused *state.Refused
	n.View(func(s *state.State) { refused = s.CheckVersion(c) })
	switch {
	case refused == nil:
		return nil
	case refused.Reason == state.Stale: // the version is about to be raised
		return proposalUnavailable(refused.Err)
	}
	return RejectionError(*refused)
}

// EncodingVersion returns the active encoding version (C25). Commands that need a later one must not be proposed.
func (n *Node) EncodingVersion() (version int) {
	n.View(func(s *state.State) { version = s.Version() })
	return version
}
