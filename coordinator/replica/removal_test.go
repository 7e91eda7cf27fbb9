package replica_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"hone/api"
	"hone/coordinator/replica"
	"hone/coordinator/replica/replicatest"
	"hone/coordinator/state"
	"hone/loop"
	"hone/tests/long"
)

// A briefly silent node keeps its vote, even if the others could do without it. A node that is silent beyond the limit
// loses it.
func TestSilentNodes(t *testing.T) {
	long.Large(t)
	replicatest.InBubble(t, t.TempDir(), func(t *testing.T, c *replicatest.Cluster) {
		c.Options = func(o *replica.Options) { o.DeadAfter = 5 * time.Minute }
		c.Grow(5)
		down := c.Follower().Name()
		c.Stop(down)
		replicatest.AdvanceClock(4 * time.Minute)
		if n := c.Voters(); n != 5 {
			t.Errorf("%d of 5 vote", n)
		}

		c.Start(down)
		c.AwaitConverged()
		c.Stop(down)
		replicatest.AdvanceClock(6 * time.Minute)
		if n := c.Voters(); n != 4 {
			t.Errorf("%d vote, and one of 5 was silent for too long", n)
		}
	})
}

// The reported fault tolerance refers to the current nodes.
func TestToleranceFollowsRemovals(t *testing.T) {
	replicatest.InBubble(t, t.TempDir(), func(t *testing.T, c *replicatest.Cluster) {
		c.Grow(5)
		members := func() api.Cluster {
			all, err := c.Leader().Members()
			if err != nil {
				t.Fatal(err)
			}
			return all
		}
		c.Await("all to be healthy", func() bool { return members().Tolerate == 2 })

		for _, want := range []int{1, 1, 0} {
			all := members().Members
			gone := all[slices.IndexFunc(all, func(m api.Member) bool { return m.Role == "voter" })]
			if err := c.Leader().Remove(t.Context(), gone.Name, gone.Instance); err != nil {
				t.Fatal(err)
			}
			if now := members(); now.Tolerate != want {
				t.Errorf("of %d nodes %d may fail, want %d", len(now.Members), now.Tolerate, want)
			}
		}
	})
}

// A node that replaces a dead one gets its own timeout, and removing the dead one again has no effect.
func TestPlaceOfTheDead(t *testing.T) {
	long.Medium(t)
	replicatest.InBubble(t, t.TempDir(), func(t *testing.T, c *replicatest.Cluster) {
		c.Options = func(o *replica.Options) { o.DeadAfter = 5 * time.Minute }
		c.Grow(5)
		down := c.Follower().Name()
		var was state.Node
		c.Leader().View(func(s *state.State) { was, _ = s.Node(down) })
		c.Stop(down)
		c.Await("the loss to be noticed", func() bool { return !c.Healthy(down) })
		replicatest.AdvanceClock(5 * time.Minute)
		c.Await("it to be removed", func() bool { return c.Voters() == 4 })
		c.Options = func(o *replica.Options) { o.DeadAfter, o.Dir = 5*time.Minute, t.TempDir() }
		c.Start(down)
		replicatest.AdvanceClock(10 * time.Second)
		if err := c.Leader().Remove(t.Context(), down, was.Instance); err != nil {
			t.Error(err)
		}
		c.Await("who came in its place to vote", func() bool { return c.Voters() == 5 })
	})
}

// A join is rejected if a different node responds at the advertised address: the leader would mistake its own health
// for the joining node's, and itself for a follower.
func TestJoinFromTheWrongPlace(t *testing.T) {
	replicatest.InCluster(t, 1, func(t *testing.T, c *replicatest.Cluster) {
		c.Options = func(o *replica.Options) { o.URL = "http://n1" }
		m, err := c.Open("n2")
		if err != nil {
			t.Fatal(err)
		}
		if err := <-m.Done; !errors.Is(err, loop.ErrConflict) || !strings.Contains(err.Error(), "--advertise") {
			t.Errorf("got %v", err)
		}

		m.Done <- nil
		if all, err := c.Leader().Members(); err != nil || len(all.Members) != 1 {
			t.Errorf("%+v, %v", all, err)
		}
	})
}

// The second node votes when there is a third: before, its loss would be that of the
// first.
func TestTwoNodes(t *testing.T) {
	replicatest.InCluster(t, 1, func(t *testing.T, c *replicatest.Cluster) {
		c.Start("n2")
		replicatest.AdvanceClock(time.Minute)
		if n := c.Voters(); n != 1 {
			t.Errorf("%d of two vote", n)
		}

		c.Stop("n2")
		replicatest.AdvanceClock(time.Minute)
		c.Put(1)
		c.Start("n2")
		c.Start("n3")
		c.Await("all three to vote", func() bool { return c.Voters() == 3 })
		c.AwaitConverged()
	})
}

// A node may come to where another was that has moved since: raft itself keeps the
// address that each joined with.
func TestFormerAddress(t *testing.T) {
	replicatest.InCluster(t, 5, func(t *testing.T, c *replicatest.Cluster) {
		leader := c.Leader()
		var followers []string
		for name := range c.Members {
			if name != leader.Name() {
				followers = append(followers, name)
			}
		}

		follower := followers[1]

		// The nodes that move no longer replicate at their old addresses. If they did, raft 1.8.0 would read a peer's ID
		// without its lock (updateLastAppended) while the address changes, which the race detector reports.
		for _, name := range followers[:2] {
			c.Stop(name)
			c.Network.Serve(name, c.Members[name].Node) // its status stays available
		}

		c.Put(1)
		replicatest.AdvanceClock(5 * time.Second)
		for i, to := range []string{"elsewhere", followers[0]} { // where the first was is the second now
			var moved state.Node
			leader.View(func(s *state.State) { moved, _ = s.Node(followers[i]) })
			moved.Address = to
			if err := leader.Admit(t.Context(), leader.Cluster(), moved); err != nil {
				t.Fatal(err)
			}
		}

		o := replica.Options{Dir: t.TempDir(), Name: "n6", URL: "http://n6", Cluster: leader.Cluster()}
		_, o.Hooks.Transport = raft.NewInmemTransport(raft.ServerAddress(follower))
		next, err := replica.New(o)
		if err != nil {
			t.Fatal(err)
		}

		c.Network.Serve("n6", next)
		about := next.Self()
		if err := leader.Admit(t.Context(), leader.Cluster(), state.Node{Name: about.Name, Instance: about.Instance,
			URL: about.URL, Address: about.Address, Version: about.Version}); err != nil {
			t.Error(err)
		}
		if all, err := leader.Members(); err != nil || len(all.Members) != 6 {
			t.Errorf("%+v, %v", all, err)
		}
	})
}

// A node that claims an address which another node just had does not replace that node, which may be restarting.
func TestAddressOfWhoIsBackSoon(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		leader, down := c.Leader(), c.Follower().Name()
		o := replica.Options{Dir: t.TempDir(), Name: "n6", URL: "http://n6", Cluster: leader.Cluster()}
		_, o.Hooks.Transport = raft.NewInmemTransport(raft.ServerAddress(down))
		next, err := replica.New(o)
		if err != nil {
			t.Fatal(err)
		}

		c.Network.Serve("n6", next)
		about := next.Self()
		who := state.Node{Name: about.Name, Instance: about.Instance, URL: about.URL, Address: about.Address, Version: about.Version}
		c.Stop(down)
		if err := leader.Admit(t.Context(), leader.Cluster(), who); !errors.Is(err, loop.ErrUnavailable) || !strings.Contains(err.Error(), "recently used") {
			t.Errorf("at once: %v", err)
		}

		replicatest.AdvanceClock(time.Minute)
		_ = leader.Admit(t.Context(), leader.Cluster(), who) // raft calls the other one so for good
		leader.View(func(s *state.State) {
			if was, ok := s.Node(down); !ok || was.Address != "" {
				t.Errorf("after a minute the other one is still there: %+v", was)
			}
		})
	})
}

// A node that belongs to the cluster finds it, though --join names one of another first.
func TestJoinNamesAnotherCluster(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		back := c.Follower().Name()
		c.Stop(back)
		c.Options = func(o *replica.Options) {
			o.Join, o.Build = append([]string{"http://foreign"}, o.Join...), "newer"
			o.Hooks.PeerAPI = foreign{o.Hooks.PeerAPI}
		}
		c.Start(back)
		c.Await("it to be known as it is", func() (is bool) {
			c.Leader().View(func(s *state.State) {
				who, _ := s.Node(back)
				is = who.Build == "newer"
			})
			return is
		})
	})
}

type foreign struct{ replica.PeerAPI }

func (f foreign) Join(ctx context.Context, url string, j api.Join) error {
	if url == "http://foreign" {
		return loop.Conflict("cluster", "node %s belongs to another cluster", j.Node.Name)
	}
	return f.PeerAPI.Join(ctx, url, j)
}

// A node that is not there gets no vote: with it, who was alone would never decide
// anything again.
func TestPromoteWhoIsNotThere(t *testing.T) {
	replicatest.InCluster(t, 1, func(t *testing.T, c *replicatest.Cluster) {
		c.Start("n2")
		c.Await("n2 to join", func() bool {
			all, err := c.Leader().Members()
			return err == nil && len(all.Members) == 2
		})
		c.Stop("n2")
		if err := c.Leader().Promote(t.Context(), "n2"); !errors.Is(err, loop.ErrConflict) || !strings.Contains(err.Error(), "does not answer") {
			t.Errorf("got %v", err)
		}

		c.Put(1)
		c.Start("n2")
		c.Await("n2 to vote", func() bool { return c.Leader().Promote(t.Context(), "n2") == nil })
		if n := c.Voters(); n != 2 {
			t.Errorf("%d vote", n)
		}
	})
}

// A node that is still reading its log tells clients who ask for the membership to retry.
func TestMembersBeforeTheStart(t *testing.T) {
	n, err := replica.New(replica.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.Members(); !errors.Is(err, loop.ErrUnavailable) {
		t.Errorf("got %v", err)
	}
}
