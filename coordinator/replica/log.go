package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"hone/internal/cleanup"
	"hone/internal/fault"
)

// nodeLog is the on-disk Raft log. It wraps raft-wal and adds four things that neither raft-wal nor raft provides.
//
// Entry checksums, verified on every read and for the whole log on open. raft-wal verifies only the last batch, on
// open.
//
// A high-water mark. raft-wal truncates an unreadable log after the last readable batch, which is right for a torn
// write but silently drops acknowledged entries after corruption. A log that ends before the mark is rejected.
//
// Checksummed metadata (segments, term, vote) in one file; see logMeta.
//
// Correct truncation when a snapshot is installed: entries consistent with the snapshot are kept, and raft is made to
// forget conflicting ones; see DeleteRange.
type nodeLog struct {
	*wal.WAL
	path      string
	meta      *logMeta
	mark      *highWaterMark
	snapshots *snapshotStore
	// requireRestart is called when raft's view of the log no longer matches the disk, and the node must be restarted.
	requireRestart func(error)
	// beforeWrite, if set, is called before entries are written.
	beforeWrite func()
	// raftRunning is set once raft is running on the log.
	raftRunning atomic.Bool
	// tailTruncated is set between a truncation of the tail and the next successful append. Until then raft's last
	// index is stale.
	tailTruncated atomic.Bool
	// dropped holds the last entries that dropThrough has removed from the disk, by index.
	dropped atomic.Pointer[map[uint64]raft.Log]
}

// openLog opens the log in an existing directory and verifies all of it.
func openLog(
	path string, snapshots *snapshotStore, requireRestart func(error), logger hclog.Logger,
) (_ *nodeLog, err error) {
	if err := checkNotLost(path); err != nil {
		return nil, err
	}

	l := &nodeLog{path: path, meta: &logMeta{}, snapshots: snapshots, requireRestart: requireRestart}
	l.mark, err = openHighWaterMark(filepath.Join(path, "reached"))
	if err != nil {
		return nil, err
	}

	defer func() {
		if err != nil {
			err = errors.Join(err, l.mark.Close())
		}
	}()

	segmentSize := fault.Number("segment-bytes", uint64(wal.DefaultSegmentSize)) // tests may lower it
	l.WAL, err = wal.Open(path,
		wal.WithMetaStore(recoveringMetaStore{l.meta, l.checkEnd}),
		wal.WithLogger(logger),
		wal.WithSegmentSize(int(segmentSize)))
	if err != nil {
		if errors.As(err, new(*corruptionError)) {
			return nil, err
		}
		return nil, corrupt(path, err)
	}

	defer func() {
		if err != nil {
			err = errors.Join(err, l.WAL.Close())
		}
	}()

	if err := l.verify(); err != nil {
		return nil, err
	}
	snapshots.firstLogIndex = l.FirstIndex
	return l, l.dropObsolete()
}

// corrupt returns an error that describes a corrupt file or directory and how to recover.
func corrupt(path string, err error) error { return &corruptionError{path, err} }

type corruptionError struct {
	path  string
	cause error
}

func (d *corruptionError) Error() string {
	return fmt.Sprintf(
		"%s is damaged: %v; nothing was changed: if other nodes hold the log, remove this node from the cluster, "+
			"empty the folder raft in its --data and start it with --join; on a single node, put the folder back as it was when the node stopped, "+
			"or restore a snapshot (hone cluster restore)", d.path, d.cause)
}

func (d *corruptionError) Unwrap() error { return d.cause }

// bounds returns the indices of the first and the last entry. Indices begin at 1, and both are 0 for an empty log.
func (l *nodeLog) bounds() (first, last uint64, err error) {
	first, err = l.FirstIndex()
	if err == nil {
		last, err = l.LastIndex()
	}
	return first, last, err
}

// verify verifies the whole log, which must follow the newest snapshot without a gap and reach the high-water mark.
func (l *nodeLog) verify() error {
	first, last, err := l.bounds()
	if err != nil {
		return err
	}
	if err := l.meta.finishMigration(last); err != nil {
		return err
	}

	snapshot, _ := l.snapshots.newest()
	if first > snapshot+1 {
		return corrupt(l.path,
			fmt.Errorf("it begins with entry %d, and the newest snapshot ends with entry %d", first, snapshot))
	}
	if err := l.checkEnd(last); err != nil {
		return err
	}

	// GetLog verifies each entry's checksum. Terms must not decrease.
	var term uint64
	for i := first; i <= last && last > 0; i++ {
		var entry raft.Log
		if err := l.GetLog(i, &entry); err != nil {
			return err
		}
		if entry.Term < term {
			return corrupt(l.path,
				fmt.Errorf("entry %d has term %d, but an earlier entry has term %d", i, entry.Term, term))
		}
		term = entry.Term
	}

	// An outdated metadata file would make the node forget its vote.
	if current, err := l.GetUint64([]byte("CurrentTerm")); err != nil || current < term {
		return corrupt(filepath.Join(l.path, "meta"),
			errors.Join(err, fmt.Errorf("it has term %d, but the log has term %d", current, term)))
	}
	return nil
}

// checkEnd rejects a log that ends before the high-water mark.
func (l *nodeLog) checkEnd(last uint64) error {
	snapshot, _ := l.snapshots.newest()
	if mark := l.mark.index(); max(last, snapshot) < mark {
		return corrupt(l.path,
			fmt.Errorf("it ends with entry %d, and entries up to %d were once on this disk", max(last, snapshot), mark))
	}
	return nil
}

// checkOwner stores the log's cluster and instance IDs on first use, and later rejects other IDs. The node reads its
// IDs from separate files, which might not match the log.
func (l *nodeLog) checkOwner(cluster, instance string) error {
	key := []byte("Owner")
	owner := cluster + " " + instance
	stored, err := l.meta.GetStable(key)
	if err != nil {
		return err
	}

	if stored == nil {
		if err := l.meta.SetStable(key, []byte(owner)); err != nil {
			return err
		}
	} else if string(stored) != owner {
		return corrupt(filepath.Dir(l.path),
			fmt.Errorf("its log belongs to (cluster, instance) %s, but its identity files say %s", stored, owner))
	}

	// The marker outside the log's directory names the owner too. Writing it arms checkNotLost.
	marker := createdMarkerPath(l.path)
	content, err := os.ReadFile(marker)
	if errors.Is(err, fs.ErrNotExist) {
		return replaceFile(marker, []byte(owner+"\n"))
	}
	if err == nil && string(content) != owner+"\n" {
		err = corrupt(marker, fmt.Errorf("the log belongs to (cluster, instance) %s", owner))
	}
	return err
}

// resetPartialBootstrap resets the term of a log that has no entries. When raft bootstraps a cluster it writes the term
// before the first entry; a node killed in between would wait forever for peers. The reset is safe, because a
// bootstrapping node has no peers and so has never voted.
func (l *nodeLog) resetPartialBootstrap() error {
	last, err := l.LastIndex()
	if snapshot, _ := l.snapshots.newest(); err != nil || max(last, snapshot, l.mark.index()) > 0 {
		return err
	}
	return l.SetUint64([]byte("CurrentTerm"), 0)
}

// createdMarkerPath returns the path of the file that records that a log was created. It is outside the log's
// directory, so that it survives the loss of the log.
func createdMarkerPath(path string) string { return filepath.Join(filepath.Dir(path), "begun") }

// checkNotLost rejects a log that was created and is now missing, even if a snapshot remains. Otherwise the founding
// node would bootstrap a second cluster with the same ID, and any node would forget its acknowledgements and its vote.
func checkNotLost(path string) error {
	if _, err := os.Stat(createdMarkerPath(path)); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	_, err := os.Stat(filepath.Join(path, "meta"))
	if errors.Is(err, fs.ErrNotExist) {
		return corrupt(path, errors.New("the log was created, but its file meta is missing"))
	}
	return err
}

// dropObsolete deletes a log that ends before the newest snapshot. That happens if the node was killed just after
// installing the snapshot, and raft-wal rejects appends that leave a gap.
func (l *nodeLog) dropObsolete() error {
	last, err := l.LastIndex()
	if snapshot, _ := l.snapshots.newest(); err != nil || last == 0 || last >= snapshot {
		return err
	}
	return l.WAL.DeleteRange(0, last)
}

// GetLog reads an entry and verifies its checksum.
func (l *nodeLog) GetLog(index uint64, entry *raft.Log) error {
	l.snapshots.justOpened.Store(false) // DeleteRange relies on this to recognise the installation of a snapshot
	return l.read(index, entry)
}

// read is GetLog for a caller other than raft.
func (l *nodeLog) read(index uint64, entry *raft.Log) (err error) {
	defer func() {
		// raft-wal's decoder trusts the lengths that it reads.
		if panicked := recover(); panicked != nil {
			err = corrupt(l.path, fmt.Errorf("entry %d: %v", index, panicked))
		}
	}()

	err = l.WAL.GetLog(index, entry)
	if err != nil && l.readDropped(index, entry) {
		return nil
	}
	if errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, wal.ErrClosed) {
		// If the entry is a snapshot's last, return a stand-in: the leader needs its term to find where the logs
		// diverge. Index 1 is excluded, because the leader would send that entry instead of the snapshot.
		term, ok := l.snapshots.termAt(index)
		if ok && index > 1 && errors.Is(err, raft.ErrLogNotFound) {
			*entry = raft.Log{Index: index, Term: term, Type: raft.LogNoop}
			return nil
		}
		return err // unwrapped: raft compares it
	}
	if err != nil {
		return corrupt(l.path, fmt.Errorf("entry %d: %w", index, err))
	}

	if entry.Index != index {
		return corrupt(l.path, fmt.Errorf("expected entry %d, found entry %d", index, entry.Index))
	}
	if len(entry.Extensions) == 0 && index <= l.meta.lastWithoutChecksum() { // written before entries had checksums
		return nil
	}

	// Split off the checksum that StoreLogs has appended.
	end := len(entry.Extensions) - crc32.Size
	if end < 0 {
		return corrupt(l.path, fmt.Errorf("entry %d has no checksum", index))
	}

	sum := binary.BigEndian.Uint32(entry.Extensions[end:])
	entry.Extensions = entry.Extensions[:end]
	if end == 0 {
		entry.Extensions = nil
	}
	if checksum(entry) != sum {
		return corrupt(l.path, fmt.Errorf("entry %d does not match its checksum", index))
	}
	return nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum covers the fields of an entry that raft and the state machine read.
func checksum(e *raft.Log) uint32 {
	var head [25]byte // index, term and length of the data in 8 bytes each, then the type
	binary.BigEndian.PutUint64(head[:], e.Index)
	binary.BigEndian.PutUint64(head[8:], e.Term)
	binary.BigEndian.PutUint64(head[16:], uint64(len(e.Data)))
	head[24] = byte(e.Type)
	sum := crc32.Update(0, castagnoli, head[:])
	return crc32.Update(crc32.Update(sum, castagnoli, e.Data), castagnoli, e.Extensions)
}

// StoreLog writes one entry.
func (l *nodeLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs writes entries, each with a checksum appended to its Extensions, and then advances the high-water mark.
func (l *nodeLog) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	if l.beforeWrite != nil {
		l.beforeWrite()
	}

	last, err := l.LastIndex()
	if err == nil && last > 0 && entries[0].Index != last+1 {
		l.requireRestart(errGap)
		return errGap
	}

	// raft still uses its entries, so add the checksums to copies.
	copies := make([]raft.Log, len(entries))
	checksummed := make([]*raft.Log, len(entries))
	for i, e := range entries {
		copies[i] = *e
		ext := make([]byte, len(e.Extensions), len(e.Extensions)+crc32.Size)
		copy(ext, e.Extensions)
		copies[i].Extensions = binary.BigEndian.AppendUint32(ext, checksum(e))
		checksummed[i] = &copies[i]
	}

	if err := l.WAL.StoreLogs(checksummed); err != nil {
		// Most failed writes can simply be retried. These cannot.
		changesMembers := slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type == raft.LogConfiguration })
		switch {
		case errors.Is(err, wal.ErrSealed): // the last segment is full, and has no successor
			l.requireRestart(errFull)
		case last == 0 || l.tailTruncated.Load() || changesMembers:
			// raft-wal has left a half-created segment, or raft would continue with entries that are not on disk.
			l.requireRestart(errGap)
		}
		return err
	}

	l.tailTruncated.Store(false)

	// The mark is allowed to lag. Returning an error here would leave the entries in the log while raft considers them
	// lost, and all later appends would fail.
	_ = l.mark.advance(entries[len(entries)-1].Index)
	return nil
}

// DeleteRange removes entries from the head or the tail of the log.
//
// After installing the leader's snapshot, raft asks a store like this one to delete everything, whether or not it
// conflicts with the snapshot (hashicorp/raft #697). This node may have acknowledged the entries after the snapshot, so
// what is deleted depends on the snapshot's last entry:
//
//	before the log                  nothing
//	in the log, with the same term  the entries up to it
//	in the log, with another term   everything, and the node must be restarted
//	beyond the log                  everything
//
// Without that restart, raft would keep its old last index, reject the leader's appends and be sent the snapshot again,
// forever. An installation is recognised by the order of raft's calls:
//
//	installation         snapshots.Open (sets justOpened), DeleteRange
//	ordinary truncation  GetLog (clears justOpened), DeleteRange
func (l *nodeLog) DeleteRange(from, to uint64) error {
	first, last, err := l.bounds()
	if err != nil {
		return err
	}

	snapshot := l.snapshots.opened.Load()
	wholeLog := from <= first && to >= last
	conflict := false
	isInstalling := snapshot != nil && l.snapshots.justOpened.Load() && wholeLog
	if isInstalling {
		l.dropped.Store(nil) // they no longer lead up to the log
		index := snapshot.Index
		if index < first {
			return nil // the whole log follows the snapshot
		}

		if index <= last {
			var entry raft.Log
			if err := l.GetLog(index, &entry); err != nil {
				return err
			}
			conflict = entry.Term != snapshot.Term
			if !conflict {
				to = index // delete only what the snapshot covers
			}
		}
	}

	removesTail := to >= last
	if removesTail && from > 0 {
		// Lower the mark first, or a crash in between would leave a log that looks corrupt.
		if err := l.mark.lower(from - 1); err != nil {
			return err
		}
	}

	if err := l.WAL.DeleteRange(from, to); err != nil {
		if removesTail {
			l.requireRestart(errGap) // a retry would hit the half-created segment
		}
		return err
	}

	if removesTail && from > first { // some entries remain
		l.tailTruncated.Store(true)
	}
	if conflict {
		l.requireRestart(errConflict)
	}
	return nil
}

// SetUint64 stores raft's current term or the term of its vote. raft panics if that fails, as on a full disk, so
// SetUint64 instead exits raft's main goroutine and stops the node cleanly.
func (l *nodeLog) SetUint64(key []byte, value uint64) error {
	if stored, err := l.WAL.GetUint64(key); err == nil && stored == value {
		return nil
	}
	err := l.WAL.SetUint64(key, value)
	if err != nil && l.raftRunning.Load() {
		l.requireRestart(
			fmt.Errorf("the node cannot persist its term, perhaps because the disk is full: free some space and start it again: %w", err))
		runtime.Goexit()
	}
	return err
}

// errFull stops a node whose log could not start a new segment. The log accepts no more entries even after space is
// freed, so the node would look like a healthy follower without storing anything.
var errFull = errors.New("cannot create the next log segment, perhaps because the disk was full: start the node again")

// errGap stops a node after a partly failed write, because raft would continue from the wrong last index.
var errGap = errors.New("after a disk error, the log does not end at the expected index: start the node again")

// errConflict stops a node whose log conflicted with an installed snapshot; see DeleteRange.
var errConflict = errors.New(
	"a snapshot replaced uncommitted log entries that conflicted with it: start the node again")

// Close closes the log and its files.
func (l *nodeLog) Close() error { return errors.Join(l.WAL.Close(), l.mark.Close()) }

// ReadLog calls entry for each log entry of the stopped node in dir, in order. It first verifies the snapshots and the
// whole log.
func ReadLog(dir string, entry func(*raft.Log) error) (err error) {
	logger := hclog.NewNullLogger()
	snapshots, err := openSnapshots(dir, keptSnapshots, logger)
	if err != nil {
		return err
	}

	l, err := openLog(filepath.Join(dir, "log"), snapshots, func(error) {}, logger)
	if err != nil {
		return err
	}
	defer cleanup.Join(&err, l.Close)

	first, last, err := l.bounds()
	if err != nil {
		return err
	}

	for i := max(1, first); i <= last; i++ {
		var e raft.Log
		if err := l.GetLog(i, &e); err != nil {
			return err
		}
		if err := entry(&e); err != nil {
			return fmt.Errorf("entry %d: %w", i, err)
		}
	}
	return nil
}
