package replica_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"hone/api"
	"hone/coordinator/replica"
	"hone/coordinator/replica/replicatest"
	"hone/internal/wait"
	"hone/tests/long"
)

// latency is the time that a Raft request, and then its response, takes on the network.
type latency struct{ request, response atomic.Int64 }

func (l *latency) set(request, response time.Duration) {
	l.request.Store(int64(request))
	l.response.Store(int64(response))
}

func (l *latency) carry(rpc func() error) error {
	replicatest.AdvanceClock(time.Duration(l.request.Load()))
	err := rpc()
	replicatest.AdvanceClock(time.Duration(l.response.Load()))
	return err
}

type delayed struct {
	replica.Transport
	*latency
}

func (d delayed) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (d delayed) AppendEntries(id raft.ServerID, to raft.ServerAddress, ask *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	return d.carry(func() error { return d.Transport.AppendEntries(id, to, ask, answer) })
}

func (d delayed) RequestVote(id raft.ServerID, to raft.ServerAddress, ask *raft.RequestVoteRequest, answer *raft.RequestVoteResponse) error {
	return d.carry(func() error { return d.Transport.RequestVote(id, to, ask, answer) })
}

func (d delayed) RequestPreVote(id raft.ServerID, to raft.ServerAddress, ask *raft.RequestPreVoteRequest, answer *raft.RequestPreVoteResponse) error {
	return d.carry(func() error { return d.Transport.RequestPreVote(id, to, ask, answer) })
}

func withLatency(t *testing.T, size int, test func(t *testing.T, c *replicatest.Cluster, l *latency)) {
	t.Helper()
	replicatest.InBubble(t, t.TempDir(), func(t *testing.T, c *replicatest.Cluster) {
		l := new(latency)
		c.Options = func(o *replica.Options) { o.Hooks.Transport = delayed{o.Hooks.Transport, l} }
		c.Grow(size)
		test(t, c, l)
	})
}

// others returns the names of all nodes but one, sorted.
func others(c *replicatest.Cluster, but *replicatest.Member) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.Members)), func(name string) bool { return name == but.Name() })
}

// One election replaces a lost leader within a second, also if the candidates whose turn is first lack an entry and
// cannot win.
func TestFailoverTakesOneElection(t *testing.T) {
	long.Medium(t)
	for _, x := range []struct {
		size, behind   int
		oneWay, within time.Duration
	}{
		{3, 0, time.Millisecond, 550 * time.Millisecond},
		{3, 1, time.Millisecond, 650 * time.Millisecond},
		{5, 0, time.Millisecond, 650 * time.Millisecond},
		{5, 2, time.Millisecond, 750 * time.Millisecond},
		{3, 0, 40 * time.Millisecond, 900 * time.Millisecond},
	} {
		t.Run(fmt.Sprintf("%d nodes, %d behind, %v", x.size, x.behind, x.oneWay), func(t *testing.T) {
			withLatency(t, x.size, func(t *testing.T, c *replicatest.Cluster, l *latency) {
				l.set(x.oneWay, x.oneWay)
				for i := range 4 {
					old := c.AwaitLeader("")
					term, survivors := old.Self().Term, others(c, old)
					if x.behind > 0 {
						c.Network.Partition(survivors[:x.behind]...)
						if _, err := old.Propose(t.Context(), replicatest.Policy(i)); err != nil {
							t.Fatal(err)
						}
						c.Network.Heal()
					}

					c.Network.Partition(old.Name())
					lost := time.Now()
					for !slices.ContainsFunc(survivors, func(name string) bool { return c.Members[name].Leading() }) && time.Since(lost) < 5*time.Second {
						replicatest.AdvanceClock(5 * time.Millisecond)
					}

					took := time.Since(lost)
					if elections := c.AwaitLeader(old.Name()).Self().Term - term; took > x.within || elections != 1 {
						t.Errorf("%d elections in %v, want one within %v", elections, took, x.within)
					}
					c.Network.Heal()
					replicatest.AdvanceClock(3 * time.Second)
				}
			})
		})
	}
}

// Neither a slow network nor the loss of any one follower deposes a leader that has a quorum.
func TestNoNeedlessElections(t *testing.T) {
	withLatency(t, 3, func(t *testing.T, c *replicatest.Cluster, l *latency) {
		leader := c.Leader()
		term := leader.Self().Term
		for _, follower := range others(c, leader) {
			c.Network.Sever(leader.Name(), follower) // its pre-votes still arrive
			replicatest.AdvanceClock(3 * time.Second)
			c.Network.Heal()
			replicatest.AdvanceClock(3 * time.Second)
		}

		l.set(150*time.Millisecond, 150*time.Millisecond)
		replicatest.AdvanceClock(30 * time.Second)
		l.set(0, 0)
		if now := c.AwaitLeader("").Self().Term; now != term {
			t.Errorf("the term went from %d to %d", term, now)
		}
	})
}

// Only voters confirm a leader, and only by responding to requests that were sent after the call.
func TestVerifyNeedsFreshVotes(t *testing.T) {
	t.Run("a non-voter responds", func(t *testing.T) {
		replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
			leader, joining := c.Leader(), c.Start("n4")
			c.Await("n4 to follow", func() bool { return joining.Self().Applied > 0 })
			c.Network.Partition(leader.Name(), "n4")
			if leader.Verify() == nil {
				t.Error("a leader without voters was confirmed")
			}
		})
	})

	t.Run("responses are in flight", func(t *testing.T) {
		withLatency(t, 3, func(t *testing.T, c *replicatest.Cluster, l *latency) {
			leader := c.Leader()
			l.set(0, 300*time.Millisecond)
			replicatest.AdvanceClock(200 * time.Millisecond) // the followers have accepted a heartbeat
			c.Network.Partition(leader.Name())
			if leader.Verify() == nil {
				t.Error("a leader that was cut off before the call was confirmed")
			}
			l.set(0, 0)
		})
	})
}

// A follower is ready only when it counts for the quorum, so that the next node may then be stopped.
func TestReadyFollowerCountsForTheQuorum(t *testing.T) {
	replicatest.InCluster(t, 1, func(t *testing.T, c *replicatest.Cluster) {
		awaitReady := func(m *replicatest.Member) {
			c.Await(m.Name()+" to be ready", func() bool {
				leader, ok := m.Leader()
				return ok && m.CheckReady(t.Context(), &leader) == nil
			})
		}
		awaitReady(c.Start("n2")) // it cannot vote before a third node joins, which may be waiting for it
		awaitReady(c.Start("n3"))
		if !slices.ContainsFunc(c.Members["n1"].Raft().GetConfiguration().Configuration().Servers, func(s raft.Server) bool { return s.ID == "n3" && s.Suffrage == raft.Voter }) {
			t.Error("n3 is ready, but does not vote")
		}
		c.Grow(3)

		// With a snapshot, a restarted node knows the leader's URL before the leader replicates to it.
		c.Put(0)
		c.AwaitConverged()
		if err := c.Members["n2"].Raft().Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		c.Stop("n2")
		c.Network.Partition("n2")
		replicatest.AdvanceClock(24 * time.Second) // raft's backoff reaches ten seconds
		c.Network.Heal()
		awaitReady(c.Start("n2"))
		c.Network.Partition("n3")
		began := time.Now()
		if c.Put(1); time.Since(began) > 200*time.Millisecond {
			t.Errorf("a write with n1 and n2 took %v", time.Since(began))
		}
	})
}

// slowStatus makes the other nodes take longer than autopilot waits to report their status.
type slowStatus struct{ replica.PeerAPI }

func (s slowStatus) Node(ctx context.Context, url string) (api.Node, error) {
	if !wait.Sleep(ctx, 1200*time.Millisecond) {
		return api.Node{}, ctx.Err()
	}
	return s.PeerAPI.Node(ctx, url)
}

func TestSlowNodesArePromoted(t *testing.T) {
	replicatest.InBubble(t, t.TempDir(), func(t *testing.T, c *replicatest.Cluster) {
		c.Options = func(o *replica.Options) { o.Hooks.PeerAPI = slowStatus{o.Hooks.PeerAPI} }
		c.Grow(3)
	})
}
