package replica

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"hone/coordinator/state"
	"hone/internal/wait"
	"hone/loop"
)

// Verify confirms with a quorum that this node was the leader at the time of the call, for linearizable reads.
//
// raft's VerifyLeader also counts non-voters, and responses to requests that were sent before the call. Either lets a
// deposed leader pass. Verify therefore uses it to send heartbeats, and counts the responses itself.
func (n *Node) Verify() error {
	if !wait.Closed(n.started) {
		return fmt.Errorf("the node has not started: %w", loop.ErrUnavailable)
	}

	// Number this call. confirmingTransport notes, for each peer, the latest number at which it sent a request that the
	// peer accepted.
	call := n.verifications.Add(1)
	start := time.Now()
	for pause := time.Duration(0); ; pause += time.Millisecond {
		if err := n.wait(n.raft.VerifyLeader()); err != nil {
			return fmt.Errorf("%w: %w", err, loop.ErrUnavailable)
		}
		if n.confirmedByQuorum(call) {
			break
		}
		if time.Since(start) > n.o.ProposeTimeout {
			return fmt.Errorf("no quorum has confirmed this leader within %v: %w",
				n.o.ProposeTimeout, loop.ErrUnavailable)
		}
		time.Sleep(pause)
	}

	// A re-elected leader may not yet have applied the entries committed while it was deposed. serving is the raft term
	// in which it last finished applying them.
	if n.serving.Load() != n.raft.CurrentTerm() {
		return fmt.Errorf("this node was just elected and is not serving yet: %w", loop.ErrUnavailable)
	}
	return nil
}

// confirmedByQuorum reports whether a majority of the voters has accepted a request that was sent after a call of
// Verify began.
func (n *Node) confirmedByQuorum(call uint64) bool {
	voters := 0
	confirmed := 0
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		latest, ok := n.confirmed.Load(s.ID)
		if string(s.ID) == n.o.Name || (ok && latest.(uint64) >= call) {
			confirmed++
		}
	}
	return confirmed > voters/2
}

// confirmingTransport records which calls of Verify each peer has confirmed.
type confirmingTransport struct {
	Transport
	n *Node
}

// AppendEntries reads the call number before it sends, so a response confirms only calls that began before the request.
func (t confirmingTransport) AppendEntries(
	id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	call := t.n.verifications.Load()
	err := t.Transport.AppendEntries(id, to, req, resp)
	if err == nil && resp.Success {
		t.n.confirmed.Store(id, call)
	}
	return err
}

// catchUpTimeout is how long a follower may take to learn of the leader's latest commit, and still count for the
// quorum.
const catchUpTimeout = time.Second

// CheckReady returns why this follower does not count for the quorum, or nil if it does: it votes, and the leader
// replicates to it. The second node of a cluster is ready without a vote, which it gets only when a third has joined.
func (n *Node) CheckReady(ctx context.Context, leader *state.Node) error {
	servers, err := n.configuration()
	if err != nil {
		return err
	}

	self, ok := memberOf(servers, n.o.Name)
	if !ok || (self.Suffrage != raft.Voter && len(servers) > 2) {
		return fmt.Errorf("node %s does not vote yet: it does %s, or by hone cluster add %s",
			n.o.Name, describePromotion(servers), n.o.Name)
	}

	// After a follower's absence the leader resumes heartbeats at once, but replication up to ten seconds later, so
	// heartbeats prove nothing. Only replication carries the commit index, which is 0 after a restart. Wait for it to
	// reach what the leader has applied or, if the leader does not respond, at least to leave 0.
	status, _ := n.fetchStatus(ctx, leader.URL)
	want := max(status.Applied, 1)
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()

	for n.raft.CommitIndex() < want {
		if !wait.Sleep(ctx, silencePoll) {
			return fmt.Errorf("node %s is catching up: it knows %d of the leader's %d committed log entries",
				n.o.Name, n.raft.CommitIndex(), want)
		}
	}
	return nil
}
