package replica

import (
	"context"
	"fmt"
	"time"

	"hone/coordinator/state"
	"hone/internal/fault"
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
	if c.RequiredVersion() == state.FirstVersion || fault.Planted("write a version that is not in force") {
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
