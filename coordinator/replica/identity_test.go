package replica_test

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hone/coordinator/replica"
	"hone/coordinator/replica/replicatest"
	"hone/coordinator/state"
	"hone/loop"
)

// A node whose log is gone and whose name is not does not go on: who founded the
// cluster would found another with the same id, and any would forget what it has
// acknowledged and for whom it has voted (I1).
func TestLostLogIsRefused(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		c.Put(1)
		for _, name := range []string{"n1", c.Follower().Name()} {
			c.Stop(name)
			if err := os.RemoveAll(filepath.Join(c.Dir, name, "log")); err != nil {
				t.Fatal(err)
			}

			m, err := c.Open(name)
			if err != nil {
				t.Fatal(err)
			}
			if m.NeverJoined() || m.Bootstrapping() {
				t.Errorf("%s passes for one that never ran, whose directory can go", name)
			}

			replicatest.AdvanceClock(10 * time.Second)
			if m.Leading() {
				t.Errorf("%s leads a second cluster %s", name, m.Cluster())
			}

			m.End()
			if err = <-m.Done; err == nil || !errors.As(err, new(*replica.Damage)) {
				t.Errorf("%s went on without its log: %v", name, err)
			}

			m.Done <- nil
			if name != "n1" {
				break
			}
			c.Await("a leader", func() bool { return c.Leader() != nil })
		}
	})
}

// A node that takes the place of one whose disk is lost takes part in nothing before
// it is admitted: it does not know what the other had promised. Here the leader, which
// would refuse it, is gone as well: n3 lacks what n1 and n2 have acknowledged, and must
// not lead with a vote of a n2 that holds nothing.
func TestEmptyNodeDoesNotVote(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		if err := c.Leader().Transfer(t.Context(), "n1"); err != nil {
			t.Fatal(err)
		}

		c.Await("n1 to lead", func() bool { l := c.Leader(); return l != nil && l.Name() == "n1" })
		id := c.Leader().Cluster()
		c.Stop("n3")
		c.Put(1)
		c.Stop("n2")
		c.Stop("n1")
		if err := os.RemoveAll(filepath.Join(c.Dir, "n2")); err != nil {
			t.Fatal(err)
		}

		c.Options = func(o *replica.Options) { o.Cluster = id }
		c.Start("n3")
		c.Start("n2")
		replicatest.AdvanceClock(time.Minute)
		if leader := c.Leader(); leader != nil {
			t.Errorf("%s leads at sequence %d, without what was acknowledged", leader.Name(), leader.Sequence())
		}

		// With n1 there is a leader, and n2 is told what to do.
		c.Start("n1")
		if err := <-c.Members["n2"].Done; !errors.Is(err, loop.ErrConflict) {
			t.Errorf("another n2: %v", err)
		}
		c.Members["n2"].Done <- nil
		c.Await("n1 to lead", func() bool { l := c.Leader(); return l != nil && l.Name() == "n1" })
	})
}

// If a removal is interrupted by the loss of its leader, a node that replaces the removed one does not inherit its
// vote.
func TestRemovalThatStoppedHalfway(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		gone := c.Follower().Name()
		c.Stop(gone)
		known := state.Node{}
		c.Leader().View(func(s *state.State) { known, _ = s.Node(gone) })
		forget := state.Command{ForgetNode: &state.ForgetNode{Name: gone, Instance: known.Instance}}
		if _, err := c.Leader().Propose(t.Context(), forget); err != nil {
			t.Fatal(err)
		}
		if err := os.RemoveAll(filepath.Join(c.Dir, gone)); err != nil {
			t.Fatal(err)
		}

		c.Start(gone)
		c.Await(gone+" to be admitted", func() bool {
			var ok bool
			c.Leader().View(func(s *state.State) { _, ok = s.Node(gone) })
			return ok
		})

		if c.Voters() != 2 {
			t.Errorf("an empty %s votes", gone)
		}
		c.Await("all to vote", func() bool { return c.Voters() == 3 })
	})
}

// A rejected restore changes nothing, and an interrupted one starts over.
func TestRestoreSnapshotAgain(t *testing.T) {
	var file bytes.Buffer
	if err := state.New("abc").Snapshot().Encode(&file); err != nil {
		t.Fatal(err)
	}

	dir := filepath.Join(t.TempDir(), "raft")
	if err := os.MkdirAll(filepath.Join(dir+".restoring", "snapshots", "half"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(dir, "something"), 0o755); err != nil {
		t.Fatal(err)
	}

	lake := &lakeOf{"abc"}
	if _, err := replica.RestoreSnapshot(t.Context(), dir, "n1", bytes.NewReader(file.Bytes()), lake); !errors.Is(err, loop.ErrConflict) {
		t.Errorf("got %v", err)
	}
	if lake.owner != "abc" {
		t.Error("what was refused took the lake")
	}
	if _, err := os.Stat(filepath.Join(dir, "cluster")); err == nil {
		t.Error("what was refused founded a cluster")
	}
	if err := os.Remove(filepath.Join(dir, "something")); err != nil { // an empty directory is accepted
		t.Fatal(err)
	}

	if _, err := replica.RestoreSnapshot(t.Context(), dir, "n1", bytes.NewReader(file.Bytes()), lake); err != nil {
		t.Fatal(err)
	}
	if id, joined, err := replica.ReadMembership(dir); err != nil || id != lake.owner || joined {
		t.Errorf("%s, %v, %v", id, joined, err)
	}
	if _, err := os.Stat(dir + ".restoring"); err == nil {
		t.Error("something was left behind")
	}
}

// lakeOf is a cluster's lake, in which there is nothing.
type lakeOf struct{ owner string }

func (l *lakeOf) Records(context.Context, string) (map[string]time.Time, error) {
	return map[string]time.Time{}, nil
}

func (l *lakeOf) Owner(context.Context) (string, error) { return l.owner, nil }

func (l *lakeOf) Transfer(_ context.Context, cluster string) error {
	l.owner = cluster
	return nil
}

func (l *lakeOf) Objects(context.Context, string, uint64) iter.Seq2[loop.Object, error] {
	return func(func(loop.Object, error) bool) {}
}

// A restored cluster is a new cluster. Its id differs from that of the snapshot's cluster and of any other restore,
// because their histories diverge. It takes over the lake, but not from a live cluster or an unrelated one (C18).
func TestRestoreSnapshotFoundsAnotherCluster(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		var file bytes.Buffer
		frozen, err := c.Leader().Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		if err := frozen.Encode(&file); err != nil {
			t.Fatal(err)
		}

		old := c.Leader().Cluster()
		lake := &lakeOf{old}
		restore := func(name string, lake replica.Lake) (string, error) {
			about, err := replica.RestoreFrom(t.Context(), filepath.Join(c.Dir, name), "n1", bytes.NewReader(file.Bytes()), lake, c.Network.PeerAPI("nobody"))
			return about.Cluster, err
		}
		lost := c.Follower().Name()
		c.Stop(lost)
		if _, err := restore("living", lake); !errors.Is(err, loop.ErrConflict) || lake.owner != old {
			t.Fatalf("the lake of a cluster that lives was taken: %v", err)
		}

		leader := c.Leader().Name()
		c.Stop(leader)
		replicatest.AdvanceClock(time.Minute)
		if _, err := restore("running", lake); !errors.Is(err, loop.ErrConflict) || !strings.Contains(err.Error(), "still runs") {
			t.Errorf("the lake was taken from a node that may write there: %v", err)
		}

		for name := range c.Members {
			if name != lost && name != leader {
				c.Stop(name)
			}
		}

		for _, stranger := range []string{"", "somebody"} {
			if _, err := restore("stranger", &lakeOf{stranger}); !errors.Is(err, loop.ErrConflict) {
				t.Errorf("the lake of %q was taken: %v", stranger, err)
			}
		}

		ids := map[string]bool{old: true}
		for _, name := range []string{"first", "second"} {
			id, err := restore(name, lake)
			if err != nil {
				t.Fatal(err)
			}
			if ids[id] || lake.owner != id {
				t.Errorf("%s is cluster %s, beside %v; the lake is that of %s", name, id, ids, lake.owner)
			}

			ids[id] = true
			n, err := replica.New(replica.Options{Dir: filepath.Join(c.Dir, name)})
			if err != nil {
				t.Fatal(err)
			}
			if n.Bootstrapping() {
				t.Error("it takes any lake that is nobody's")
			}

			ctx, end := context.WithCancel(t.Context())
			err = n.Run(ctx, func(context.Context) error {
				n.View(func(s *state.State) {
					if nodes := s.Nodes(); s.Cluster() != id || len(nodes) != 1 || nodes[0].Name != "n1" {
						t.Errorf("cluster %s has the nodes %v", s.Cluster(), nodes)
					}
					// Epochs that the old cluster has closed since, and may delete late, are not reused.
					if s.Epoch() < 1<<20 {
						t.Errorf("it goes on in epoch %d of the lake", s.Epoch())
					}
				})
				end()
				return nil
			})
			if err != nil {
				t.Error(err)
			}
		}
	})
}
