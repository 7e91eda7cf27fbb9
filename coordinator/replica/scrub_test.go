package replica_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"hone/coordinator/replica"
	"hone/coordinator/replica/replicatest"
	"hone/coordinator/state"
	"hone/loop"
)

// purgeDeletion commits a deletion of personal data and its purge. The log also gets a command that is refused, and so
// leaves its text nowhere else.
func purgeDeletion(t *testing.T, c *replicatest.Cluster, number int, text string) {
	t.Helper()
	leader := c.AwaitLeader("")
	c.Await("the latest encoding", func() bool { return leader.EncodingVersion() == state.LatestVersion })

	request := &state.RequestLabels{Space: "missing", Examples: []string{text}}
	if _, err := leader.Propose(t.Context(), state.Command{RequestLabels: request}); !errors.Is(err, loop.ErrNotFound) {
		t.Fatal(err)
	}
	for _, command := range []state.Command{
		{Delete: &state.Delete{ID: fmt.Sprint(number), Kind: state.DeleteRows, Reason: "a request"}},
		{Purge: &state.Purge{Through: number}},
	} {
		if _, err := leader.Propose(t.Context(), command); err != nil {
			t.Fatal(err)
		}
	}
}

func hasText(t *testing.T, dir, text string) (found bool) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			file, _ := os.Open(path)
			defer file.Close()
			head := make([]byte, 1<<20) // the rest of a segment is preallocated
			n, _ := file.Read(head)
			found = found || bytes.Contains(head[:n], []byte(text))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func scrub(t *testing.T, c *replicatest.Cluster, member *replicatest.Member) {
	t.Helper()
	purge := c.Leader().Sequence()
	c.Await(member.Name()+" to scrub its log", func() bool {
		if member.Sequence() < purge {
			return false
		}
		err := member.Scrub(t.Context(), func() bool { return true })
		if err != nil && !errors.Is(err, replica.ErrLogBusy) {
			t.Log(err)
		}
		return err == nil
	})
}

// C35: after a scrub, no file of a node has an earlier entry. A node that has missed those entries still catches up, and
// all nodes restart with the same state.
func TestAScrubRemovesEarlierEntriesC35(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		purgeDeletion(t, c, 1, "the first name")
		c.AwaitConverged()
		late := c.Follower().Name()
		c.Stop(late)
		purgeDeletion(t, c, 2, "the second name")
		if !hasText(t, filepath.Join(c.Dir, late), "the first name") {
			t.Fatal("the search finds nothing before the scrub")
		}

		for name, member := range c.Members {
			if name != late {
				scrub(t, c, member)
			}
		}
		c.Put(0)
		scrub(t, c, c.Start(late))
		if hasText(t, c.Dir, "the first name") || hasText(t, c.Dir, "the second name") {
			t.Error("a file still has a name")
		}

		c.AwaitConverged()
		for _, name := range []string{"n1", "n2", "n3"} {
			c.Stop(name)
			c.Start(name)
			c.Put(1)
			c.AwaitConverged()
		}
	})
}

// A failure to create the next segment would stop the node.
func TestAScrubWaitsForDiskSpace(t *testing.T) {
	replicatest.InCluster(t, 1, func(t *testing.T, c *replicatest.Cluster) {
		purgeDeletion(t, c, 1, "a name")

		err := c.Leader().Scrub(t.Context(), func() bool { return false })

		if !errors.Is(err, loop.ErrUnavailable) || !hasText(t, c.Dir, "a name") {
			t.Errorf("got %v, want the log to stay", err)
		}
	})
}
