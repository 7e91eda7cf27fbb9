package replica

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"hone/coordinator/state"
	"hone/internal/fault"
)

// machine adapts the state to raft.FSM. Readers hold mu for reading, and Apply holds it for writing.
type machine struct {
	mu    sync.RWMutex
	state *state.State
	// version is the latest encoding version that this node supports (C25).
	version int
	// clock follows the times of the entries, to detect clock skew (C24).
	clock *clock
	// applied is the index of the last applied entry.
	applied atomic.Uint64
	// replayed is the last index in the log at startup. Entries up to it are replayed, and later ones are live.
	replayed uint64
	// fatalErr is the fatal error, if any. Once it is set, no entry is applied.
	fatalErr error
	// changed is closed and replaced after every applied entry.
	changed chan struct{}
	// watchers are notified of every applied entry.
	watchers map[*watcher]bool
	// lastCheckpoint is the state's digest at the latest Checkpoint command, for comparing replicas; nil if none.
	lastCheckpoint *checkpoint
	// stop is called with the fatal error.
	stop func(error)
}

func newMachine(clusterID string, version int, clock *clock, stop func(error)) *machine {
	return &machine{
		state:    state.New(clusterID),
		version:  version,
		clock:    clock,
		changed:  make(chan struct{}),
		watchers: make(map[*watcher]bool),
		stop:     stop,
	}
}

// Apply returns the entry's events, one per command. After an entry fails it applies no more: a state that lacks an
// entry has diverged, and must not be served or snapshotted. The result is then the fatal error. The calls of package
// fault are hooks for crash tests.
func (m *machine) Apply(log *raft.Log) (result any) {
	fault.Point("apply-entry")
	fault.Record("applied", log.Index, log.Data)
	entry, err := state.DecodeEntryUpTo(log.Data, m.version) // outside the lock, so that readers can continue

	m.mu.Lock()
	defer m.mu.Unlock()

	if m.fatalErr != nil {
		return m.fatalErr
	}
	if err != nil {
		return m.fail(fmt.Errorf("apply entry %d: %w", log.Index, err))
	}

	defer func() {
		// state panics only on a broken invariant, which the other nodes would hit too. Stop rather than diverge.
		if panicked := recover(); panicked != nil {
			result = m.fail(fmt.Errorf("apply entry %d: %v", log.Index, panicked))
		}
	}()

	entry.Index = log.Index
	events := m.state.Apply(entry)
	m.applied.Store(log.Index)
	fault.Point("apply-applied")

	for i := range entry.Commands {
		// Skip checkpoints replayed at startup: no caller is waiting for them, and each reads the whole state.
		if entry.Commands[i].Checkpoint != nil && log.Index > m.replayed {
			m.lastCheckpoint = newCheckpoint(log.Index, m.state)
		}
	}

	// The entry may have activated an encoding version that this node does not support.
	if activeVersion := m.state.Version(); activeVersion > m.version {
		return m.fail(fmt.Errorf("apply entry %d: %w", log.Index, &state.VersionError{
			What:  "cluster",
			Got:   activeVersion,
			Known: m.version,
		}))
	}

	m.clock.observe(entry.At, log.Index > m.replayed)
	close(m.changed)
	m.changed = make(chan struct{})
	for w := range m.watchers {
		w.applied(&entry, events)
	}
	return events
}

// fail records a fatal error and stops the node. The caller must hold mu.
func (m *machine) fail(err error) error {
	m.fatalErr = err
	m.stop(err)
	return err
}

// fatalError returns the fatal error, or nil.
func (m *machine) fatalError() error {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.fatalErr
}

// watcher is one caller of [Node.Watch]. It wraps the function so that a pointer can identify it.
type watcher struct {
	applied func(*state.Entry, []state.Event)
}

// Watch calls applied with each subsequently applied entry and its events, until end is called. applied runs under the
// state's write lock: it must be quick, and must not read the state or wait for a reader.
func (n *Node) Watch(applied func(*state.Entry, []state.Event)) (end func()) {
	m := n.machine
	w := &watcher{applied}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watchers[w] = true
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.watchers, w)
	}
}

// Snapshot takes a copy-on-write snapshot; encoding it does not block Apply.
func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fatalErr != nil {
		return nil, m.fatalErr
	}
	return snapshot{m.state.Snapshot()}, nil
}

// Restore replaces the state with a snapshot's. On failure the state is unchanged and the node stops, because raft
// would otherwise apply the entries after the snapshot to the old state.
func (m *machine) Restore(r io.ReadCloser) error {
	defer r.Close()

	fault.Point("restore-begun")
	restored, err := state.RestoreUpTo(r, m.version)
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.fatalErr != nil {
		return m.fatalErr
	}

	if err == nil && restored.Cluster() != m.state.Cluster() {
		err = fmt.Errorf("the snapshot is from cluster %s, but this node belongs to cluster %s: "+
			"restore it on a node of its own cluster, or on one with an empty --data",
			restored.Cluster(), m.state.Cluster())
	}

	if err != nil {
		return m.fail(fmt.Errorf("restore snapshot: %w", err))
	}

	m.state = restored
	m.clock.observe(restored.Time(), false /* live */)
	close(m.changed)
	m.changed = make(chan struct{})
	return nil
}

// snapshot adapts a frozen state to raft.FSMSnapshot.
type snapshot struct{ frozen *state.Snapshot }

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	fault.Point("snapshot-begun")
	if err := s.frozen.Encode(sink); err != nil {
		_ = sink.Cancel() // the encoding error is the one to report
		return fmt.Errorf("write snapshot: %w", err)
	}
	if err := sink.Close(); err != nil {
		return err
	}
	fault.Point("snapshot-closed")
	return nil
}

func (snapshot) Release() {}
