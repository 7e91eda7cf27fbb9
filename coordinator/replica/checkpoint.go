package replica

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/wait"
	"hone/loop"
)

// checkpoint is the state's digest at one log index. The digest is computed in the background from a frozen state.
type checkpoint struct {
	index    uint64
	sequence uint64
	done     chan struct{}
	digest   loop.Digest
}

func newCheckpoint(index uint64, s *state.State) *checkpoint {
	p := &checkpoint{index: index, sequence: s.Sequence(), done: make(chan struct{})}
	frozen := s.Snapshot()
	go func() {
		defer close(p.done)
		p.digest = frozen.Digest()
	}()
	return p
}

// checkpoint returns the latest checkpoint, or nil if there is none or its digest is not ready.
func (m *machine) checkpoint() *api.Checkpoint {
	m.mu.RLock()
	p := m.lastCheckpoint
	m.mu.RUnlock()
	if p == nil || !wait.Closed(p.done) {
		return nil
	}
	return &api.Checkpoint{Index: p.index, Sequence: p.sequence, Digest: p.digest.String()}
}

// CheckConsistency compares the replicas: every node computes its state digest at the same log index, and the digests
// are compared (I6). A node that does not respond in time is reported with a reason and not compared.
func (n *Node) CheckConsistency(ctx context.Context) (api.Verification, error) {
	if _, err := n.Propose(ctx, state.Command{Checkpoint: &state.Checkpoint{}}); err != nil {
		return api.Verification{}, err
	}

	n.machine.mu.RLock()
	local := n.machine.lastCheckpoint
	n.machine.mu.RUnlock()

	if local == nil {
		return api.Verification{}, fmt.Errorf("verify: a snapshot was restored meanwhile: %w", loop.ErrUnavailable)
	}
	if !wait.For(ctx, local.done) {
		return api.Verification{}, context.Cause(ctx)
	}

	out := api.Verification{Index: local.index, Sequence: local.sequence, Digest: local.digest.String()}
	nodes := n.nodes()
	out.Nodes = make([]api.NodeDigest, len(nodes))

	var wg sync.WaitGroup
	for i, node := range nodes {
		out.Nodes[i].Name = node.Name
		wg.Go(func() { n.compareWith(ctx, node, local, &out.Nodes[i]) })
	}
	wg.Wait()

	out.Equal = !slices.ContainsFunc(out.Nodes, func(d api.NodeDigest) bool {
		return d.Digest != "" && d.Digest != out.Digest
	})
	return out, nil
}

// compareTimeout is how long a node may take to reach a checkpoint.
const compareTimeout = 10 * time.Second

// compareWith polls a node until it has a digest for the local checkpoint. It stores that digest in out, or else the
// last problem.
func (n *Node) compareWith(ctx context.Context, node state.Node, local *checkpoint, out *api.NodeDigest) {
	if node.Name == n.o.Name {
		out.Digest = local.digest.String()
		return
	}

	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()

	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()

	for {
		status, err := n.o.Hooks.PeerAPI.Node(ctx, node.URL)
		switch {
		case err != nil:
			out.Problem = err.Error()
		case status.Applied >= local.index && status.Checkpoint == nil:
			out.Problem = "its digest is not ready, or it has restarted: try again"
		case status.Checkpoint == nil || status.Checkpoint.Index < local.index:
			out.Problem = fmt.Sprintf("it is at entry %d, %d behind",
				status.Applied, local.index-min(local.index, status.Applied))
		case status.Checkpoint.Index > local.index:
			out.Problem = "a concurrent comparison replaced the checkpoint: try again"
			return
		default:
			out.Digest = status.Checkpoint.Digest
			out.Problem = ""
			return
		}

		if !wait.For(ctx, ticker.C) {
			return
		}
	}
}
