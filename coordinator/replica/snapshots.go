package replica

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"hone/internal/fsync"
)

// snapshotStore wraps raft's FileSnapshotStore and closes three gaps. raft verifies a snapshot's data against a
// checksum in its metadata file, but does not verify that file. It falls back to an older snapshot, or none, if one is
// unreadable; this store fails instead. And it fsyncs a snapshot's files and the parent directory, but not the
// snapshot's own directory.
type snapshotStore struct {
	*raft.FileSnapshotStore
	path string

	// mu guards index and term, which are those of the newest snapshot's last entry.
	mu          sync.Mutex
	index, term uint64

	// opened is the most recently opened snapshot; justOpened is set until the next log entry is read. By these,
	// nodeLog.DeleteRange recognises that raft is installing a snapshot.
	opened     atomic.Pointer[raft.SnapshotMeta]
	justOpened atomic.Bool
	// firstLogIndex returns the log's first index, or 0 if the log is empty.
	firstLogIndex func() (uint64, error)
}

// keptSnapshots is how many snapshots a node retains.
const keptSnapshots = 2

// openSnapshots opens and verifies a node's snapshots.
func openSnapshots(dir string, retain int, logger hclog.Logger) (*snapshotStore, error) {
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, retain, logger)
	if err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	if err := fsync.Dir(dir); err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}

	s := &snapshotStore{FileSnapshotStore: files, path: filepath.Join(dir, "snapshots")}
	all, err := s.List()
	if err != nil || len(all) == 0 {
		return s, err
	}

	// The newest snapshot is listed first. Opening it verifies its data.
	_, state, err := s.Open(all[0].ID)
	if err != nil {
		return nil, err
	}
	s.index = all[0].Index
	s.term = all[0].Term
	return s, state.Close()
}

// removePartial removes partial snapshots left by a crash.
func (s *snapshotStore) removePartial() error {
	unfinished, err := filepath.Glob(filepath.Join(s.path, "*.tmp"))
	for _, path := range unfinished {
		err = errors.Join(err, os.RemoveAll(path))
	}
	return err
}

// removeOlder removes all snapshots but the newest.
func (s *snapshotStore) removeOlder() error {
	all, err := s.List()
	if err != nil || len(all) == 0 {
		return err
	}
	for _, older := range all[1:] {
		err = errors.Join(err, os.RemoveAll(filepath.Join(s.path, older.ID)))
	}
	return errors.Join(err, fsync.Dir(s.path))
}

// newest returns the last index and term of the newest snapshot.
func (s *snapshotStore) newest() (index, term uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.index, s.term
}

// termAt returns the term of the entry at index, if a snapshot ends with that entry.
func (s *snapshotStore) termAt(index uint64) (term uint64, ok bool) {
	newest, newestTerm := s.newest()
	if index == newest {
		return newestTerm, true
	}

	// With the terms of two consecutive entries, a leader would send the stand-in for the second as an entry.
	if opened := s.opened.Load(); opened != nil && index == opened.Index && index+1 != newest {
		return opened.Term, true
	}
	return 0, false
}

// List returns the snapshots, newest first. It fails if the metadata of any is corrupt, because that snapshot may be
// the newest.
func (s *snapshotStore) List() ([]*raft.SnapshotMeta, error) {
	entries, err := os.ReadDir(s.path)
	if err != nil {
		return nil, err
	}

	var ids []string
	for _, e := range entries {
		if e.IsDir() && !strings.HasSuffix(e.Name(), ".tmp") {
			ids = append(ids, e.Name())
		}
	}

	slices.SortFunc(ids, newestFirst)
	for i, id := range ids {
		err := s.verifyMeta(id)
		if i > 0 && errors.Is(err, fs.ErrNotExist) {
			// The node was killed while raft was deleting this old snapshot.
			err = os.RemoveAll(filepath.Join(s.path, id))
			if err == nil {
				continue
			}
		}

		if err != nil {
			return nil, err
		}
	}

	return s.FileSnapshotStore.List()
}

// newestFirst orders snapshots by their names: term, index, time.
func newestFirst(a, b string) int {
	var x, y [3]uint64
	_, _ = fmt.Sscanf(a, "%d-%d-%d", &x[0], &x[1], &x[2]) // an unparsable name sorts as the oldest
	_, _ = fmt.Sscanf(b, "%d-%d-%d", &y[0], &y[1], &y[2])
	return slices.Compare(y[:], x[:])
}

// verifyMeta verifies a snapshot's metadata against its checksum or, if it has none, against the snapshot's ID.
func (s *snapshotStore) verifyMeta(id string) error {
	path := filepath.Join(s.path, id, "meta.json")
	content, err := os.ReadFile(path)
	if err != nil {
		return corrupt(path, err)
	}

	sum, err := os.ReadFile(filepath.Join(s.path, id, "sum"))
	if err == nil {
		if string(sum) != checksumLine(content) {
			return corrupt(path, errors.New("it does not match the checksum in the file sum beside it"))
		}
		return nil
	}

	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	var meta raft.SnapshotMeta
	if err := json.Unmarshal(content, &meta); err != nil {
		return corrupt(path, err)
	}
	if meta.ID != id || !strings.HasPrefix(id, fmt.Sprintf("%d-%d-", meta.Term, meta.Index)) {
		return corrupt(path,
			fmt.Errorf("it describes snapshot %s of entry %d, term %d", meta.ID, meta.Index, meta.Term))
	}
	return nil
}

// Open verifies and opens a snapshot.
func (s *snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if err := s.verifyMeta(id); err != nil {
		return nil, nil, err
	}
	meta, state, err := s.FileSnapshotStore.Open(id)
	if err != nil {
		return nil, nil, corrupt(filepath.Join(s.path, id, "state.bin"), err)
	}
	s.opened.Store(meta)
	s.justOpened.Store(true)
	return meta, state, nil
}

// Create starts a snapshot. It rejects a delayed snapshot from a leader that ends before the log begins, which a
// suspended node can receive after it has got a newer one. raft would install it and miss the entries in between.
func (s *snapshotStore) Create(
	version raft.SnapshotVersion, index, term uint64,
	configuration raft.Configuration, configurationIndex uint64, transport raft.Transport,
) (raft.SnapshotSink, error) {
	if newest, _ := s.newest(); index < newest {
		first, err := s.firstLogIndex()
		if err != nil {
			return nil, err
		}
		if first == 0 || index+1 < first { // the log is empty, or does not continue the snapshot
			return nil, fmt.Errorf(
				"a snapshot that ends with entry %d is outdated: this node has one that ends with %d, and lacks the entries between",
				index, newest)
		}
	}

	sink, err := s.FileSnapshotStore.Create(version, index, term, configuration, configurationIndex, transport)
	if err != nil {
		return nil, err
	}

	// The snapshot's files already exist under their final names, so their directory can be synced now.
	if err := fsync.Dir(filepath.Join(s.path, sink.ID()+".tmp")); err != nil {
		return nil, errors.Join(err, sink.Cancel())
	}
	return &checksumSink{sink, s, index, term}, nil
}

// checksumSink writes the checksum of a snapshot's metadata once that file is complete. A checksum that is missing
// after a crash in between is tolerated.
type checksumSink struct {
	raft.SnapshotSink
	store       *snapshotStore
	index, term uint64
}

func (sink *checksumSink) Close() error {
	if err := sink.SnapshotSink.Close(); err != nil {
		return err
	}

	sink.store.mu.Lock()
	if sink.index >= sink.store.index {
		sink.store.index = sink.index
		sink.store.term = sink.term
	}
	sink.store.mu.Unlock()

	dir := filepath.Join(sink.store.path, sink.ID())
	content, err := os.ReadFile(filepath.Join(dir, "meta.json"))
	if err != nil {
		return err
	}
	return replaceFile(filepath.Join(dir, "sum"), []byte(checksumLine(content)))
}
