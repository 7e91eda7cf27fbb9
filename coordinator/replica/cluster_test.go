package replica_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hone/coordinator/replica"
	"hone/coordinator/replica/replicatest"
	"hone/coordinator/state"
	"hone/loop"
)

// Three nodes elect a leader, and each applies what it decides (I6). What was
// answered outlives the leader that answered it, and the loss of every node at once
// (I1).
func TestClusterOutlivesItsLeaders(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		for i := range 10 {
			c.Put(i)
		}

		c.AwaitConverged()
		first := c.Leader()
		c.Stop(first.Name())
		second := c.AwaitLeader(first.Name())
		c.Put(10)
		c.Start(first.Name())
		c.Await("the first leader to catch up", func() bool { return c.Members[first.Name()].Digest() == second.Digest() })
		for name := range c.Members {
			c.Stop(name)
		}

		for name := range c.Members {
			c.Start(name)
		}

		c.AwaitConverged()
		c.AwaitLeader("").View(func(s *state.State) {
			if n := len(s.Policies()); n != 11 {
				t.Errorf("%d policies, want 11", n)
			}
		})
	})
}

// A leader that is cut off leads no more, answers nothing it cannot keep, and takes
// the others' word when it is back (C10).
func TestClusterPartition(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		c.Put(0)
		old := c.Leader()
		c.Network.Partition(old.Name())

		// Unknown: it may or may not happen.
		if _, err := old.Propose(t.Context(), replicatest.Policy(100)); !errors.Is(err, loop.ErrUnavailable) {
			t.Errorf("a leader without followers answered %v", err)
		}
		if old.Verify() == nil {
			t.Error("a leader without followers is sure of itself")
		}

		c.AwaitLeader(old.Name())
		c.Put(1)
		c.Network.Heal()
		c.Put(2)
		c.AwaitConverged()
	})
}

// A node that starts does not read its whole state for each comparison in its log: they
// are over. It takes part in those to come (I6).
func TestComparisonsAreNotRepeated(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		c.Put(1)
		c.AwaitConverged()
		name := c.Follower().Name()
		c.Stop(name)
		again := c.Start(name)
		c.Await(name+" to catch up", func() bool {
			return again.Self().Applied >= c.Leader().Self().Applied
		})
		replicatest.AdvanceClock(time.Second) // for a digest to be computed
		if p := again.Self().Checkpoint; p != nil {
			t.Errorf("%s has a digest of entry %d", name, p.Index)
		}
		c.AwaitConverged()
	})
}

// A one-way partition of one node, in either direction, does not block the cluster for long.
func TestClusterOneWay(t *testing.T) {
	for _, deaf := range []bool{false, true} {
		t.Run(fmt.Sprintf("deaf=%v", deaf), func(t *testing.T) {
			replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
				old := c.Leader()
				for name := range c.Members {
					if name == old.Name() {
						continue
					}
					if deaf {
						c.Network.Sever(name, old.Name())
					} else {
						c.Network.Sever(old.Name(), name)
					}
				}

				if !deaf { // who is deaf but heard goes on leading; its answers still come back
					c.AwaitLeader(old.Name())
				}
				c.Put(1)
				c.Network.Heal()
				c.Put(2)
				c.AwaitConverged()
			})
		})
	}
}

// Leadership is handed over on request, to whom it was asked for.
func TestClusterTransfer(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		c.Put(0)
		to := c.Follower()
		if err := c.Leader().Transfer(t.Context(), to.Name()); err != nil {
			t.Fatal(err)
		}

		c.Await("the other to lead", func() bool { l := c.Leader(); return l != nil && l.Name() == to.Name() })
		c.Put(1)
		if err := c.Leader().Transfer(t.Context(), "n9"); !errors.Is(err, loop.ErrNotFound) {
			t.Errorf("got %v", err)
		}
		if err := c.Leader().Transfer(t.Context(), ""); err != nil {
			t.Error(err)
		}

		c.AwaitLeader(to.Name())
		c.AwaitConverged()
	})
}

// A transfer that cannot succeed would block writes until it has timed out.
func TestClusterTransferAvoidsANodeThatIsDown(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		c.Put(0)
		c.AwaitConverged()
		leader := c.Leader()
		down := c.Follower().Name()
		c.Stop(down)

		err := leader.Transfer(t.Context(), down)
		if !errors.Is(err, loop.ErrConflict) || !strings.Contains(err.Error(), down+" cannot lead") {
			t.Errorf("the transfer to %s: %v", down, err)
		}
		if err := leader.Transfer(t.Context(), ""); err != nil {
			t.Errorf("the transfer to any node: %v", err)
		}
		c.AwaitLeader(leader.Name())
	})
}

// An unsafe membership change is rejected with a remedy.
func TestClusterMembership(t *testing.T) {
	replicatest.InCluster(t, 1, func(t *testing.T, c *replicatest.Cluster) {
		leader := c.Leader()
		if err := leader.Remove(t.Context(), "n1", ""); !errors.Is(err, loop.ErrConflict) {
			t.Errorf("the last voter was removed: %v", err)
		}
		if err := leader.Transfer(t.Context(), ""); !errors.Is(err, loop.ErrConflict) {
			t.Errorf("leadership went to nobody: %v", err)
		}
		about := state.Node{Name: "n2", Instance: "x", URL: "http://n2", Address: "n2", Version: 1}
		if err := leader.Admit(t.Context(), "another", about); !errors.Is(err, loop.ErrConflict) {
			t.Errorf("a node of another cluster was admitted: %v", err)
		}
		c.Grow(3)
		about.Address = "elsewhere"
		if err := c.Leader().Admit(t.Context(), c.Leader().Cluster(), about); !errors.Is(err, loop.ErrConflict) {
			t.Errorf("a second n2 was admitted: %v", err)
		}
		if err := c.Leader().Remove(t.Context(), "n9", ""); !errors.Is(err, loop.ErrNotFound) {
			t.Errorf("got %v", err)
		}

		// One node of three is down: removing a live one would lose the quorum.
		down := c.Follower()
		c.Stop(down.Name())
		c.Await("the loss to be noticed", func() bool { return !c.Healthy(down.Name()) })
		for name := range c.Members {
			if name != down.Name() && name != c.Leader().Name() {
				if err := c.Leader().Remove(t.Context(), name, ""); !errors.Is(err, loop.ErrConflict) {
					t.Errorf("%s was removed: %v", name, err)
				}
			}
		}
		// To remove the one that is down is right, and it does not come back.
		if err := c.Leader().Remove(t.Context(), down.Name(), ""); err != nil {
			t.Fatal(err)
		}
		if c.Voters() != 2 {
			t.Errorf("%d voters", c.Voters())
		}
		back := c.Start(down.Name())
		if err := <-back.Done; !errors.Is(err, loop.ErrConflict) {
			t.Errorf("a node that was removed came back: %v", err)
		}
		back.Done <- nil
	})
}

// A node that was away for longer than the log reaches back gets a snapshot.
func TestClusterInstallsSnapshots(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		away := c.Follower()
		c.Stop(away.Name())
		for i := range 20 {
			c.Put(i)
		}

		leader := c.Leader()
		reload := leader.Raft().ReloadableConfig()
		reload.TrailingLogs = 1
		if err := leader.Raft().ReloadConfig(reload); err != nil {
			t.Fatal(err)
		}
		if err := leader.Raft().Snapshot().Error(); err != nil {
			t.Fatal(err)
		}

		c.Put(20)
		c.Start(away.Name())
		c.AwaitConverged()
	})
}

// A directory belongs to one node, and a node of a cluster is not started alone.
func TestClusterNames(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		c.Stop("n2")
		dir := filepath.Join(c.Dir, "n2")
		if _, err := replica.New(replica.Options{Dir: dir, Name: "n3"}); !errors.Is(err, loop.ErrConflict) {
			t.Errorf("a node took another's directory: %v", err)
		}

		n, err := replica.New(replica.Options{Dir: dir, Name: "n2"})
		if err != nil {
			t.Fatal(err)
		}
		if err := n.Run(t.Context(), nil); !errors.Is(err, loop.ErrConflict) {
			t.Errorf("one of three was started alone: %v", err)
		}

		c.Start("n2")
		c.AwaitConverged()
	})
}
