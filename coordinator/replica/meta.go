package replica

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"sync"

	"github.com/google/renameio/v2"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/types"

	"hone/internal/fsync"
)

// logMeta stores the log's metadata: its segments, and the node's term and vote. It is one small checksummed file,
// replaced atomically. raft-wal's default store is a bbolt database, whose pages have no checksums; one left by an
// older release is migrated on first open. The exported methods implement raft-wal's types.MetaStore.
type logMeta struct {
	mu      sync.Mutex
	path    string
	current metaFile
}

// metaFile is the content of the file: one line of JSON, followed by a line with its SHA-256 in hexadecimal.
type metaFile struct {
	// Unsummed is the last entry that was written before entries had checksums. It is math.MaxUint64 during a
	// migration, until finishMigration knows the log's last index.
	Unsummed uint64 `json:",omitempty"`
	Log      types.PersistentState
	// Stable is raft's stable store: the current term and the vote.
	Stable map[string][]byte `json:",omitempty"`
}

// Load reads the metadata file, creating or migrating it if it does not exist.
func (m *logMeta) Load(dir string) (types.PersistentState, error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.path = filepath.Join(dir, "meta")
	content, err := os.ReadFile(m.path)
	if errors.Is(err, fs.ErrNotExist) {
		err := m.initialise(dir) // sets m.current
		return m.current.Log, err
	}
	if err != nil {
		return m.current.Log, err
	}

	body, sum, ok := bytes.Cut(content, []byte("\n"))
	if !ok || string(sum) != checksumLine(body) {
		return m.current.Log, corrupt(m.path, errors.New("its checksum does not match"))
	}
	if err := json.Unmarshal(body, &m.current); err != nil {
		return m.current.Log, corrupt(m.path, err)
	}
	return m.current.Log, nil
}

// boltPlaceholder takes the place of the bbolt file, so that an older release fails to open the log. Without it, that
// release would consider the log empty and delete its segments.
const boltPlaceholder = "what this log is stands in the file meta\n"

// initialise creates the metadata of a new log, or migrates that of an older release.
func (m *logMeta) initialise(dir string) error {
	m.current.Stable = make(map[string][]byte)
	boltPath := filepath.Join(dir, metadb.FileName)
	content, err := os.ReadFile(boltPath)

	// Without a bbolt file there is nothing to migrate, and the log must be new.
	if errors.Is(err, fs.ErrNotExist) || string(content) == boltPlaceholder {
		// raft-wal would delete segments that the metadata does not list.
		if segments, err := filepath.Glob(filepath.Join(dir, "*.wal")); err != nil || len(segments) > 0 {
			return errors.Join(err, corrupt(m.path,
				fmt.Errorf("the metadata file is missing, but %d Raft log segments exist", len(segments))))
		}
		return replaceFile(boltPath, []byte(boltPlaceholder))
	}

	if err != nil {
		return err
	}

	bolt := new(metadb.BoltMetaDB)
	defer bolt.Close()

	m.current.Log, err = bolt.Load(dir)
	if err != nil {
		return err
	}

	// These are all the keys that raft stores.
	for _, key := range []string{"CurrentTerm", "LastVoteTerm", "LastVoteCand"} {
		value, err := bolt.GetStable([]byte(key))
		if err != nil {
			return err
		}
		if value != nil {
			m.current.Stable[key] = value
		}
	}

	m.current.Unsummed = math.MaxUint64
	if err := m.write(m.current); err != nil {
		return err
	}
	return replaceFile(boltPath, []byte(boltPlaceholder))
}

// finishMigration records the last index of a log migrated from an older release.
func (m *logMeta) finishMigration(last uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.current.Unsummed != math.MaxUint64 {
		return nil
	}
	next := m.current
	next.Unsummed = last
	return m.write(next)
}

// lastWithoutChecksum returns the index of the last entry that an older release wrote; 0 if there is none.
func (m *logMeta) lastWithoutChecksum() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.current.Unsummed
}

// CommitState stores the list of segments.
func (m *logMeta) CommitState(log types.PersistentState) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := m.current
	next.Log = log
	return m.write(next)
}

// GetStable reads a value from raft's stable store, or nil.
func (m *logMeta) GetStable(key []byte) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return bytes.Clone(m.current.Stable[string(key)]), nil
}

// SetStable writes a value to raft's stable store.
func (m *logMeta) SetStable(key, value []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	next := m.current
	next.Stable = maps.Clone(m.current.Stable)
	if next.Stable == nil {
		next.Stable = make(map[string][]byte)
	}

	next.Stable[string(key)] = bytes.Clone(value)
	if string(key) == "LastVoteTerm" {
		// raft writes the candidate next. After a crash in between, it would treat the previous term's vote as this
		// term's, and grant it without comparing logs.
		delete(next.Stable, "LastVoteCand")
	}
	return m.write(next)
}

// write persists next and makes it current. The caller must hold mu.
func (m *logMeta) write(next metaFile) error {
	body, err := json.Marshal(next)
	if err != nil {
		return err
	}
	if err := replaceFile(m.path, fmt.Appendf(body, "\n%s", checksumLine(body))); err != nil {
		return err
	}
	m.current = next
	return nil
}

// Close is a no-op: every change is already on disk.
func (m *logMeta) Close() error { return nil }

// checksumLine returns the SHA-256 of content as a line of hexadecimal digits.
func checksumLine(content []byte) string { return fmt.Sprintf("%x\n", sha256.Sum256(content)) }

// replaceFile replaces a file atomically and durably.
func replaceFile(path string, content []byte) error {
	if err := renameio.WriteFile(path, content, 0o644); err != nil {
		return err
	}
	return fsync.Dir(filepath.Dir(path))
}
