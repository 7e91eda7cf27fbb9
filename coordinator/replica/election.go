package replica

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"hone/internal/wait"
)

const (
	// suspectAfter is how long the leader may be silent before a follower stops sending clients to it. A leader
	// contacts each follower at least every 100 ms.
	suspectAfter = 200 * time.Millisecond
	// leaderLease is how long the leader may be silent before a follower starts a pre-vote. A leader steps down when a
	// quorum has not responded for as long, so a follower that waited longer would prevent no election.
	leaderLease = 500 * time.Millisecond
	// silencePoll is how often a follower checks a silent leader, and repeats a denied pre-vote.
	silencePoll = 10 * time.Millisecond
	// preVoteWindow is how long a candidate repeats denied pre-votes. It ends before raft's own heartbeat timeout, on
	// which nodes of earlier releases start their elections.
	preVoteWindow = 250 * time.Millisecond
	// rankDelay, plus two round trips, separates the elections of two candidates: it is the time that the first needs
	// to store its vote and request the others'. maxRankDelay bounds the sum, well below the election timeout.
	rankDelay    = 75 * time.Millisecond
	maxRankDelay = 400 * time.Millisecond
)

// lostLeader is a leader that was silent for leaderLease, and when this node noticed that.
type lostLeader struct {
	id raft.ServerID
	at time.Time
}

// LeaderSilent reports whether this follower has missed the leader's heartbeats, so that an election may be about to
// begin. [Node.LeaderChanged] is signalled when that changes.
func (n *Node) LeaderSilent() bool { return n.leaderSilent.Load() }

// detectSilence is the follower's failure detector. raft checks for a lost leader only every one to two heartbeat
// timeouts, and so takes up to three to notice one. It checks at once when the timeout is lowered, which detectSilence
// does when the leader has been silent for leaderLease.
func (n *Node) detectSilence(ctx context.Context) error {
	if !n.o.clustered() {
		return nil
	}

	defaultTimeout := n.raft.ReloadableConfig().HeartbeatTimeout
	for {
		_, leader := n.raft.LeaderWithID()
		var silence time.Duration
		if leader != "" && n.raft.State() == raft.Follower {
			silence = time.Since(n.raft.LastContact())
		}

		// If raft still names the leader long after its lease, this node is the slow one: it is writing to its disk, or
		// installing a snapshot.
		silent := silence >= suspectAfter && silence < 2*leaderLease
		wasSilent := n.leaderSilent.Swap(silent)
		if silent != wasSilent {
			n.notifyLeaderChanged()
		}

		// Lowering the timeout makes raft start an election. It is raised again once the silence has ended.
		timeout := defaultTimeout
		if silence >= leaderLease {
			timeout = leaderLease
			n.lostLeader.Store(&lostLeader{leader, time.Now()})
		}

		if config := n.raft.ReloadableConfig(); config.HeartbeatTimeout != timeout {
			config.HeartbeatTimeout = timeout
			if err := n.raft.ReloadConfig(config); err != nil {
				return err
			}
		}
		if !wait.Sleep(ctx, max(suspectAfter-silence, silencePoll)) {
			return context.Cause(ctx)
		}
	}
}

// electionTransport makes the first election after a lost leader succeed. All followers notice the loss at nearly the
// same time, so raft's random timeouts no longer separate them. Later rounds are raft's own. Only the timing of
// pre-votes changes, on which Raft's safety does not depend.
type electionTransport struct {
	Transport
	n *Node
}

// RequestPreVote repeats a denied pre-vote, because a peer denies it until it has noticed the silence too. Once the
// peer grants it, a candidate waits for those of lower rank, so that they do not split the vote.
func (t electionTransport) RequestPreVote(
	id raft.ServerID, to raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	// Only a candidate that has just lost its leader changes the timing. Any other call is passed through.
	lost := t.n.lostLeader.Load()
	for {
		sentAt := time.Now()
		err := t.Transport.RequestPreVote(id, to, req, resp)
		if err != nil || lost == nil || sentAt.Sub(lost.at) > preVoteWindow || t.n.raft.State() != raft.Candidate {
			return err
		}
		if !resp.Granted {
			time.Sleep(silencePoll)
			continue
		}

		rank := t.n.rank(lost.id)
		if rank == 0 {
			return nil
		}

		roundTrip := time.Since(sentAt)
		time.Sleep(min(time.Duration(rank)*(rankDelay+2*roundTrip), maxRankDelay))

		// The peer may have a leader by now. If it is still storing its own vote, it responds only afterwards, and the
		// pause lets its request for this node's vote arrive first.
		err = t.Transport.RequestPreVote(id, to, req, resp)
		time.Sleep(silencePoll)
		return err
	}
}

// rank counts the voters, other than the lost leader, whose names precede this node's.
func (n *Node) rank(lost raft.ServerID) (rank int) {
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter && s.ID != lost && string(s.ID) < n.o.Name {
			rank++
		}
	}
	return rank
}
