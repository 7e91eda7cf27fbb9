package replica

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"

	"hone/coordinator/state"
	"hone/internal/wait"
	"hone/loop"
)

// Entries and snapshots from before a purge may hold the names and labels of erased examples (C35). To scrub them, a node
// takes a snapshot, and removes the older snapshots and the entries that it covers. raft-wal removes only whole
// segments, so the current segment goes only if no entry follows the snapshot. Otherwise the scrub is repeated, until
// the log is idle for a moment or the segment is full.

// scrubbedFile holds the sequence of the last purge that the node has scrubbed.
const scrubbedFile = "scrubbed"

// ErrLogBusy means that a scrub must be repeated, because entries were appended meanwhile.
var ErrLogBusy = errors.New("the log has grown during the snapshot")

// scrubProgress is what a node remembers between the attempts of a scrub.
type scrubProgress struct {
	mu sync.Mutex
	// purge is the sequence of the purge, and through the index of an entry that is not older.
	purge, through uint64
	done           bool
}

// Scrub removes the node's entries and snapshots from before the last purge of personal data, unless it has done so.
// It needs the disk space for a snapshot and for a new segment, which hasSpace must confirm.
func (n *Node) Scrub(ctx context.Context, hasSpace func() bool) error {
	if !wait.Closed(n.started) || wait.Closed(n.stopped) {
		return nil
	}

	p := &n.scrub
	p.mu.Lock()
	defer p.mu.Unlock()

	var purge uint64
	n.View(func(s *state.State) { purge = s.LastExternalPurge() })
	path := filepath.Join(n.o.Dir, scrubbedFile)
	content := strconv.FormatUint(purge, 10) + "\n"
	if purge != p.purge {
		stored, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		p.purge = purge
		p.through = n.raft.AppliedIndex()
		p.done = string(stored) == content
	}
	if purge == 0 || p.done {
		return nil
	}

	if !hasSpace() {
		return fmt.Errorf("scrub the log: the disk is too full: %w", loop.ErrUnavailable)
	}
	if err := n.compactThrough(ctx, p.through); err != nil {
		return fmt.Errorf("scrub the log: %w", err)
	}
	if err := replaceFile(path, []byte(content)); err != nil {
		return err
	}
	p.done = true
	return nil
}

// compactThrough replaces the snapshots by a new one, and removes the segments that have entries up to an index.
func (n *Node) compactThrough(ctx context.Context, index uint64) error {
	if err := n.takeSnapshot(ctx); err != nil {
		return err
	}
	if err := n.log.snapshots.removeOlder(); err != nil {
		return err
	}
	if err := n.log.dropThrough(n.log.snapshots.newest()); err != nil {
		return err
	}
	if n.log.meta.hasSegmentThrough(index) {
		return ErrLogBusy
	}
	return nil
}

// The limits of the dropped entries that stay in memory. The last one always stays.
const (
	maxDroppedEntries = 1024
	maxDroppedBytes   = 16 << 20
)

// dropThrough removes the entries up to the last one of a snapshot from the disk.
//
// raft expects some entries to trail a snapshot: it may be sending them at this moment, and must not get the stand-in
// of GetLog for one. So the last ones stay in memory, which also saves a slightly lagging follower the snapshot.
func (l *nodeLog) dropThrough(index, term uint64) error {
	first, last, err := l.bounds()
	if err != nil || last == 0 || index < first || index > last {
		return err
	}

	kept := map[uint64]raft.Log{}
	size := 0
	for i := index; i >= first && len(kept) < maxDroppedEntries && size < maxDroppedBytes; i-- {
		var entry raft.Log
		if err := l.read(i, &entry); err != nil {
			return err
		}
		kept[i] = entry
		size += len(entry.Data)
	}
	if kept[index].Term != term { // the snapshot is being installed, and DeleteRange must find the conflict
		return nil
	}

	l.dropped.Store(&kept)
	if err := l.WAL.DeleteRange(first, index); err != nil {
		l.requireRestart(errGap) // the next segment may be half created
		return err
	}
	return nil
}

// readDropped reads an entry that dropThrough has kept in memory, and reports whether there is one.
func (l *nodeLog) readDropped(index uint64, entry *raft.Log) bool {
	kept := l.dropped.Load()
	if kept == nil {
		return false
	}
	found, ok := (*kept)[index]
	if ok {
		*entry = found
	}
	return ok
}

// hasSegmentThrough reports whether the file of a segment may have an entry up to an index, even a removed one.
func (m *logMeta) hasSegmentThrough(index uint64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.ContainsFunc(m.current.Log.Segments, func(s types.SegmentInfo) bool { return s.BaseIndex <= index })
}
