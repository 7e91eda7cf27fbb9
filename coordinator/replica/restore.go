package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/fsync"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/sample"
)

// InspectSnapshot verifies a snapshot and returns a summary of it.
func InspectSnapshot(r io.Reader) (api.Snapshot, error) {
	s, err := state.Restore(r)
	if err != nil {
		return api.Snapshot{}, err
	}
	return inspect(s), nil
}

func inspect(s *state.State) api.Snapshot {
	return api.Snapshot{
		Cluster:  s.Cluster(),
		At:       time.UnixMicro(s.Time()).UTC(),
		Sequence: s.Sequence(),
		Digest:   s.Digest().String(),
	}
}

// Lake is the part of package lake that a restore needs.
type Lake interface {
	// Owner returns the ID of the cluster that owns the lake, or "".
	Owner(ctx context.Context) (string, error)
	// Transfer reassigns the lake to another cluster.
	Transfer(ctx context.Context, cluster string) error
	// Objects lists the objects of a kind that were put under an epoch up to last.
	Objects(ctx context.Context, kind string, last uint64) iter.Seq2[loop.Object, error]
	// Records returns the paths of a folder's records, each with its time.
	Records(ctx context.Context, folder string) (map[string]time.Time, error)
}

// UnusableSnapshot is the error for a snapshot that is corrupt, or references objects that the lake lacks.
type UnusableSnapshot struct{ error }

func (u UnusableSnapshot) Unwrap() error { return u.error }

// Restored describes a restored snapshot.
type Restored struct {
	api.Snapshot
	// Tokens are those that the new cluster accepts.
	Tokens []state.Token
	// State is the new cluster's.
	State *state.State
}

// RestoreSnapshot creates, in an empty directory, the single node of a new cluster that starts from a snapshot and
// takes over the original cluster's lake. The original may still be alive, or come back, with a diverged history, so
// the new cluster gets a new ID and only one of them owns the lake. The restore is rejected if a node of the lake's
// current owner is known to be running, if the lake belongs to an unrelated cluster or lacks objects that the snapshot
// references, or if dir is not empty.
func RestoreSnapshot(ctx context.Context, dir, name string, r io.Reader, lake Lake) (Restored, error) {
	return restoreSnapshot(ctx, dir, name, r, lake, httpPeerAPI{})
}

func restoreSnapshot(
	ctx context.Context, dir, name string, r io.Reader, lake Lake, others PeerAPI,
) (_ Restored, err error) {
	if !sample.ValidName(name) {
		return Restored{}, invalid.Errorf("node", "%q is not a node's name", name)
	}

	restored, err := state.Restore(r)
	if _, newer := errors.AsType[*state.VersionError](err); newer {
		return Restored{}, fmt.Errorf("restore: %w", err)
	}
	if err != nil {
		return Restored{}, UnusableSnapshot{fmt.Errorf("restore: %w", err)}
	}

	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return Restored{}, err
	}
	if len(entries) > 0 {
		return Restored{}, loop.Conflict("data",
			"there is a node in %s already: start it, or choose an empty --data", dir)
	}

	owner, err := lake.Owner(ctx)
	if err != nil {
		return Restored{}, fmt.Errorf("restore: %w", err)
	}

	// A restored cluster's ID begins with that of the first cluster in the chain of restores, which they must share.
	if originalID(owner) != originalID(restored.Cluster()) {
		return Restored{}, loop.Conflict("lake",
			"the snapshot is from cluster %s, but the lake %s: pass the snapshot's lake as --lake",
			restored.Cluster(), describeOwner(owner))
	}

	if err := checkStopped(ctx, restored.Nodes(), owner, others); err != nil {
		return Restored{}, err
	}
	if err := checkLakeComplete(ctx, restored, lake); err != nil {
		return Restored{}, err
	}

	if err := repeatRevocations(ctx, restored, lake); err != nil {
		return Restored{}, err
	}

	// Objects are put under an epoch, a number that each garbage collection raises. The new cluster needs a later one
	// than any that the old cluster may still collect (C18). Garbage collection runs less than once a second, so Unix
	// time exceeds every earlier epoch, including those of previously restored clusters.
	restored.ResetCluster(successorID(restored.Cluster()), uint64(time.Now().Unix()))

	// Build the directory under a temporary name, so that it appears atomically.
	tempDir := dir + ".restoring"
	if err := errors.Join(os.RemoveAll(tempDir), os.MkdirAll(tempDir, 0o755)); err != nil {
		return Restored{}, err
	}
	defer os.RemoveAll(tempDir)

	if err := installRestored(ctx, restored, name, tempDir, dir, lake); err != nil {
		return Restored{}, fmt.Errorf("restore: %w", err)
	}

	// A token with a Holder is a one-time token that has been used.
	now := time.Now().UnixMicro()
	unusable := func(t state.Token) bool { return !t.Active(now) || t.Holder != "" }
	tokens := slices.DeleteFunc(restored.Tokens(), unusable)
	return Restored{Snapshot: inspect(restored), Tokens: tokens, State: restored}, nil
}

// restoringMarker is the file that a node's directory has from a restore until [Node.FinishRestore].
const restoringMarker = "restoring"

// Restoring reports whether the node was restored from a snapshot, and may still lack later deletions (C35).
func (n *Node) Restoring() bool {
	_, err := os.Stat(filepath.Join(n.o.Dir, restoringMarker))
	return !errors.Is(err, os.ErrNotExist)
}

// FinishRestore records that the node has the deletions that its snapshot lacked.
func (n *Node) FinishRestore() error {
	if err := os.Remove(filepath.Join(n.o.Dir, restoringMarker)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return fsync.Dir(n.o.Dir)
}

// installRestored writes a node's files into dir, takes over the lake, and renames dir to finalDir.
func installRestored(ctx context.Context, restored *state.State, name, dir, finalDir string, lake Lake) error {
	snapshots, err := openSnapshots(dir, keptSnapshots, hclog.NewNullLogger())
	if err != nil {
		return err
	}

	// Store the state as a Raft snapshot at index 1 and term 1, whose configuration has this node as the only voter.
	_, transport := raft.NewInmemTransport(raft.ServerAddress(name))
	voters := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(name), Address: raft.ServerAddress(name)}}}
	sink, err := snapshots.Create(raft.SnapshotVersionMax, 1, 1, voters, 1, transport)
	if err != nil {
		return err
	}
	if err := restored.Snapshot().Encode(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}

	if err := pinName(filepath.Join(dir, "name"), name); err != nil {
		return err
	}
	if err := replaceFile(filepath.Join(dir, "cluster"), []byte(restored.Cluster()+"\n")); err != nil {
		return err
	}
	if err := replaceFile(filepath.Join(dir, restoringMarker), nil); err != nil {
		return err
	}

	// finalDir may exist, empty, and os.Rename does not replace a directory.
	if err := syscall.Rmdir(finalDir); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("replace %s: %w", finalDir, err)
	}

	// Transfer the lake first: a node directory without the lake could neither start nor be restored again.
	if err := lake.Transfer(ctx, restored.Cluster()); err != nil {
		return err
	}
	if err := os.Rename(dir, finalDir); err != nil {
		return err
	}
	return fsync.Dir(filepath.Dir(finalDir))
}

// checkLakeComplete rejects a state that references objects missing from the lake. An old snapshot may reference parts
// that have since been compacted and garbage-collected.
func checkLakeComplete(ctx context.Context, s *state.State, lake Lake) error {
	missing := make(map[string]map[string]bool) // keys by kind
	for key := range s.Referenced() {
		if strings.HasSuffix(key, ".run") { // the next check for duplicates rebuilds the index (C28)
			continue
		}

		kind, _, _ := strings.Cut(key, "/")
		if missing[kind] == nil {
			missing[kind] = make(map[string]bool)
		}
		missing[kind][key] = true
	}

	for kind, keys := range missing {
		for object, err := range lake.Objects(ctx, kind, s.Epoch()) {
			if err != nil {
				return fmt.Errorf("restore: %w", err)
			}
			delete(keys, object.Key)
		}

		// Any key that is left is missing. The error names one of them.
		for key := range keys {
			return UnusableSnapshot{
				loop.Conflict("snapshot",
					"the lake no longer has %s, and %d more %s that the snapshot references: it was taken before the last hone lake gc; "+
						"restore a newer one, or bring them back from a copy of the lake", key, len(keys)-1, kind),
			}
		}
	}

	return nil
}

func describeOwner(owner string) string {
	if owner == "" {
		return "has no owner"
	}
	return "belongs to " + owner
}

// checkStopped rejects the restore if a node of the lake's owner is running, because it may be writing or deleting
// objects. An unreachable node may be running too; it finds out from the lake's owner ID.
func checkStopped(ctx context.Context, nodes []state.Node, owner string, others PeerAPI) error {
	statuses := make([]api.Node, len(nodes))
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, peerRequestTimeout)
			defer cancel()
			statuses[i], errs[i] = others.Node(ctx, node.URL)
		})
	}
	wg.Wait()

	for i, status := range statuses {
		// A node of a secure cluster tells a client without a token nothing, so any such server counts as running.
		_, untrusted := errors.AsType[*api.TrustError](errs[i])
		problem, responded := errors.AsType[*api.Problem](errs[i])
		switch {
		case untrusted, responded && problem.Status == http.StatusUnauthorized:
			return loop.Conflict("node",
				"a secure server still responds at %s, the address of node %s: if cluster %s is still running, start new nodes with --join instead; otherwise stop that server first",
				nodes[i].URL, nodes[i].Name, owner)
		case errs[i] != nil, status.Cluster != owner: // unreachable, or a node of another cluster
		case status.Leader != "":
			return loop.Conflict("node",
				"cluster %s is still running, according to its node %s at %s: start new nodes with --join %[3]s, or stop it first",
				owner, nodes[i].Name, nodes[i].URL)
		default:
			return loop.Conflict("node",
				"node %s of cluster %s still runs at %s, though without a leader: its state may be newer, so stop it, save its state (hone cluster snapshot --data DIR --to FILE, with its --data), and restore that file",
				nodes[i].Name, owner, nodes[i].URL)
		}
	}

	return nil
}

// SaveState writes a snapshot of the stopped node in dir, for disaster recovery after the loss of quorum. It applies
// the whole log to the newest snapshot, including entries not known to be committed, because a node cannot determine
// the commit index alone. Among several surviving nodes, the most up to date has the highest returned term, and then
// index.
func SaveState(dir string, to io.Writer) (term, index uint64, err error) {
	cluster, _, err := readMembership(dir)
	if err != nil {
		return 0, 0, err
	}

	snapshots, err := openSnapshots(dir, keptSnapshots, hclog.NewNullLogger())
	if err != nil {
		return 0, 0, err
	}
	all, err := snapshots.List()
	if err != nil {
		return 0, 0, err
	}

	// There is no node to stop after a fatal error: apply checks for one instead.
	m := newMachine(cluster, state.LatestVersion, newClock(time.Now), func(error) {})
	if len(all) > 0 { // the newest comes first
		meta, r, err := snapshots.Open(all[0].ID)
		if err != nil {
			return 0, 0, err
		}
		if err := m.Restore(r); err != nil {
			return 0, 0, err
		}
		term = meta.Term
		index = meta.Index
	}

	apply := func(entry *raft.Log) error {
		// Entries of an earlier term, which the snapshot overruled, may still follow it.
		if entry.Index > index && entry.Term >= term {
			term = entry.Term
			index = entry.Index
			if entry.Type == raft.LogCommand {
				m.Apply(entry)
			}
		}
		return m.fatalError()
	}
	if err := ReadLog(dir, apply); err != nil {
		return 0, 0, err
	}

	if m.state.Time() == 0 { // no entry was ever applied
		return 0, 0, loop.NotFound("data", "the node in %s has heard nothing of its cluster yet", dir)
	}
	return term, index, m.state.Snapshot().Encode(to)
}

// Snapshot returns a copy-on-write snapshot of the state. Encoding it does not block Apply.
func (n *Node) Snapshot() (*state.Snapshot, error) {
	n.machine.mu.Lock()
	defer n.machine.mu.Unlock()
	if n.machine.fatalErr != nil {
		return nil, n.machine.fatalErr
	}
	return n.machine.state.Snapshot(), nil
}
