package replica_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/coordinator/replica"
	"hone/coordinator/replica/replicatest"

	"github.com/hashicorp/raft"

	"hone/tests/long"
)

// Other nodes hold the data that a damaged node rejects: that node is removed, its folder is emptied, and it joins
// again. Damage that no crash explains is never repaired silently: the node may have acknowledged those bytes, and must
// not vote as if it had not.
func TestDamagedNodeJoinsAgain(t *testing.T) {
	long.Medium(t)
	for _, file := range []string{"log/*.wal", "log/meta", "snapshots/*/state.bin", "snapshots/*/meta.json"} {
		t.Run(filepath.Base(file), func(t *testing.T) {
			replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
				for i := range 10 {
					c.Put(i)
				}
				bad := c.Follower()
				c.AwaitConverged()
				// Not before the follower has applied who belongs to the cluster.
				c.Await("a snapshot", func() bool { return bad.Raft().Snapshot().Error() == nil })
				c.Stop(bad.Name())
				dir := filepath.Join(c.Dir, bad.Name())
				found, err := filepath.Glob(filepath.Join(dir, file))
				if err != nil || len(found) != 1 {
					t.Fatalf("%q, %v", found, err)
				}
				whole := replica.Keep(t, dir)
				replica.Flip(t, found[0], len(whole[strings.TrimPrefix(found[0], dir)])/2, 0x10)
				err = <-c.Start(bad.Name()).Done
				if err == nil || !strings.Contains(err.Error(), dir) || !strings.Contains(err.Error(), "start it with --join") {
					t.Errorf("started on damaged files: %v", err)
				}
				c.Members[bad.Name()].Done <- nil
				c.Put(10)

				// Follow the instructions of the error message.
				c.Await("the loss to be noticed", func() bool { return !c.Healthy(bad.Name()) })
				if err := c.Leader().Remove(t.Context(), bad.Name(), ""); err != nil {
					t.Fatal(err)
				}
				if err := os.RemoveAll(dir); err != nil {
					t.Fatal(err)
				}
				c.Start(bad.Name())
				c.Await("all to vote", func() bool { return c.Voters() == 3 })
				c.AwaitConverged()
			})
		})
	}
}

// A batch that was torn by a power loss was never acknowledged by this node: the log is truncated before it, and the
// rest is fetched from the other nodes.
func TestTornBatchIsFetchedAgain(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		for i := range 5 {
			c.Put(i)
		}

		c.AwaitConverged()
		torn := c.Follower()
		last := torn.Raft().LastIndex()
		c.Stop(torn.Name())
		dir := filepath.Join(c.Dir, torn.Name())
		found, err := filepath.Glob(filepath.Join(dir, "log", "*.wal"))
		if err != nil || len(found) != 1 {
			t.Fatalf("%q, %v", found, err)
		}

		written := len(bytes.TrimRight(replica.Keep(t, dir)[strings.TrimPrefix(found[0], dir)], "\x00"))

		// Half of the last batch is there; how far the log reached is what was
		// written with it, and not on disk either.
		if err := os.Truncate(found[0], int64(written-20)); err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(filepath.Join(dir, "log", "reached")); err != nil {
			t.Fatal(err)
		}

		var left uint64
		if err := replica.ReadLog(dir, func(e *raft.Log) error { left = e.Index; return nil }); err != nil || left >= last || left == 0 {
			t.Fatalf("the log ends with entry %d, and did with %d: %v", left, last, err)
		}
		c.Put(5)
		c.Start(torn.Name())
		c.AwaitConverged()
	})
}

// A Node whose log conflicts with a snapshot that it was sent stops, says so, and
// goes on where the others are when it is started again.
func TestNodeWithAConflict(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		c.Put(0)
		c.AwaitConverged()
		old := c.Leader()
		c.Network.Partition(old.Name())
		for range 30 {
			old.Raft().Barrier(0) // entries that are never replicated
		}

		leader := c.AwaitLeader(old.Name())
		c.Put(1)
		reload := leader.Raft().ReloadableConfig()
		reload.TrailingLogs = 0
		if err := leader.Raft().ReloadConfig(reload); err != nil {
			t.Fatal(err)
		}
		if err := leader.Raft().Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		if last := old.Raft().LastIndex(); last <= leader.Raft().LastIndex() {
			t.Fatalf("the old log ends with %d, the snapshot with %d", last, leader.Raft().LastIndex())
		}

		c.Network.Heal()
		err := <-old.Done
		old.Done <- nil
		if !errors.Is(err, replica.ErrConflict) {
			t.Fatalf("Run: %v", err)
		}
		c.Start(old.Name())
		c.Put(2)
		c.AwaitConverged()
	})
}
