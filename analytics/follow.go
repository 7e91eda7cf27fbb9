package analytics

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hone/loop"
)

// Catalogue is the replicated list of changes.
type Catalogue interface {
	// Changes returns between one and max changes after a sequence, in order, skipping none that is retained. It blocks
	// until there is a change or the context ends. The first change after a gap carries, in Whole, the sequence at
	// which a follower that missed the gap is complete again. Changes returns ErrBehind if that is unknown.
	Changes(ctx context.Context, after uint64, max int) ([]loop.Change, error)
}

// Parts provides local access to objects of the lake.
type Parts interface {
	// Path returns a local Parquet file with the object's contents, valid until done is called. loop.ErrUnavailable
	// means that the object is temporarily unavailable.
	Path(ctx context.Context, key string) (path string, done func(), err error)
}

// follower keeps one database file up to date with the catalogue. Its methods are not safe for concurrent use. Readers
// of the store hold mu for reading.
type follower struct {
	path      string
	settings  string // DuckDB's, for opening the file
	cluster   string
	catalogue Catalogue
	parts     Parts
	batchSize int // the most changes that are fetched at once
	logger    *slog.Logger
	threads   *threads
	// scope, if set, limits the file to some spaces.
	scope *Scope
	// beforePurge, if set, is called before the file follows a purge. The caller then replaces a tainted file;
	// otherwise the follower rebuilds it at once.
	beforePurge func(context.Context) error
	// walSmallAt is when the WAL last had less than idleWALBytes.
	walSmallAt time.Time
	// The WAL is checkpointed when it has at least idleWALBytes and no change arrives for idleTime.
	idleWALBytes int64
	idleTime     time.Duration

	// mu is held for writing while table schemas change or the store is replaced.
	mu    sync.RWMutex
	store *store
	// lastBatchRows is the number of rows in the last batch of changes.
	lastBatchRows int64
	// lastDeletion is the sequence of the latest deletion that the follower has read.
	lastDeletion atomic.Uint64
	recent       recentChanges

	// The remaining fields control the recovery from a failed batch. What happens depends on the file's sequence:
	//
	//	below appliedThrough  the file was rebuilt, and repeats in batches what has succeeded before
	//	below isolateThrough  the failed batch is retried one change at a time, to get as far as possible
	//	otherwise             whole batches are applied
	appliedThrough, isolateThrough uint64
	// failures counts the failures at the same change. After maxAttempts the file is rebuilt, which sets rebuilt until
	// the file is past failedAt.
	failures int
	rebuilt  bool
	failedAt uint64
}

// open opens the file if it is not open.
func (f *follower) open(ctx context.Context) error {
	if f.store != nil {
		return nil
	}

	s, rebuildReason, err := openStore(ctx, f.path, f.settings, f.cluster)
	if rebuildReason != nil {
		f.logger.Warn("rebuilding the view", "file", filepath.Base(f.path), "reason", rebuildReason)
	}
	if err != nil {
		return err
	}

	f.mu.Lock()
	f.store = s
	f.mu.Unlock()
	return nil
}

func (f *follower) close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.store == nil {
		return nil
	}
	err := f.store.close()
	f.store = nil
	return err
}

// behind reports whether the file is known to lack changes.
func (f *follower) behind() bool {
	return f.store != nil && f.store.sequence < max(f.appliedThrough, f.isolateThrough)
}

// maxAttempts is how often a failing change is tried before the view is rebuilt, unless the error is fatal. A missing
// part may have been merged and deleted since its change was read; the next attempt finds its replacement.
const maxAttempts = 3

// errPurged is the reason for a new file after a purge (C35).
var errPurged = errors.New("deleted rows were purged from the lake")

// advance waits for the next changes and applies them, or rebuilds the file if necessary. After an error the caller
// backs off and calls it again.
func (f *follower) advance(ctx context.Context) error {
	if err := f.open(ctx); err != nil {
		return err
	}

	// After a failed batch, fetch only up to the last good change, and then one change at a time, to isolate the bad
	// one.
	after := f.store.sequence
	limit := f.batchSize
	switch {
	case after < f.appliedThrough:
		limit = int(min(uint64(limit), f.appliedThrough-after))
	case after < f.isolateThrough:
		limit = 1
	}

	changes, err := f.next(ctx, after, limit)

	// Compaction leaves gaps in the catalogue. A gap is acceptable only if the change after it says, in Whole, at which
	// sequence the file will be complete again. Otherwise a file that is not empty starts again from the first change.
	if err == nil && len(changes) > 0 && changes[0].Sequence != after+1 && changes[0].Whole == 0 {
		err = fmt.Errorf("%w: change %d follows %d", ErrBehind, changes[0].Sequence, after)
	}

	if err != nil {
		if errors.Is(err, ErrBehind) && after > 0 {
			return f.rebuild(ctx, err)
		}
		return fmt.Errorf("changes after %d: %w", after, err)
	}

	mustRebuild, err := f.notePurge(ctx, changes)
	if err != nil {
		return err
	}
	if mustRebuild {
		return f.rebuild(ctx, errPurged)
	}

	// Apply a bounded batch. Record its deletions first: queries must not use a copy that is older than a deletion.
	changes = limitRows(changes)
	f.lastBatchRows = rowsIn(changes)
	for i := range changes {
		f.recent.note(&changes[i])
		if changes[i].Deleted != nil {
			f.lastDeletion.Store(max(f.lastDeletion.Load(), changes[i].Sequence))
		}
	}

	if err := f.apply(ctx, changes); err != nil {
		if ctx.Err() != nil {
			return err
		}
		return f.handleFailure(ctx, err, changes)
	}

	// The batch succeeded. Once past the change that caused a rebuild, a later failure may cause another.
	f.appliedThrough = max(f.appliedThrough, f.store.sequence)
	f.failures = 0
	if f.rebuilt && f.store.sequence > f.failedAt {
		f.rebuilt = false
	}

	f.dropDeletedRows(ctx)
	return nil
}

// notePurge taints the file if the changes reveal a new purge, and reports whether the follower must rebuild it now.
func (f *follower) notePurge(ctx context.Context, changes []loop.Change) (mustRebuild bool, err error) {
	// Each change carries, in Purged, the sequence of the catalogue's last purge. One that the file does not know of
	// taints it, unless the file is empty.
	if len(changes) > 0 && changes[0].Purged != f.store.purged {
		f.store.tainted.Store(f.store.sequence > 0)
		if f.beforePurge != nil {
			if err := f.beforePurge(ctx); err != nil {
				return false, err
			}
		}
	}

	// A purge removes deletions from the catalogue, so a file that has missed one cannot continue. Suppose that the
	// file is at 5, change 7 deleted rows, and the purge was at 10. If the next change is 9, the file would keep those
	// rows. Only a change that follows a gap has Whole.
	followsPurgedGap := func(c loop.Change) bool { return c.Whole != 0 && c.Sequence <= c.Purged }
	callerReplacesFile := f.beforePurge != nil
	return f.store.tainted.Load() && (!callerReplacesFile || slices.ContainsFunc(changes, followsPurgedGap)), nil
}

// DuckDB commits to its write-ahead log (WAL), and later checkpoints the WAL into the tables. A checkpoint blocks
// writes for about a second, which would delay a decision that needs the latest change. So the follower checkpoints
// when the WAL has idleCheckpointBytes and nothing has changed for checkpointIdleTime; a commit triggers a checkpoint
// only at autoCheckpointBytes. Until then, the rows are in memory, so after checkpointOverdue a much shorter pause
// suffices. Each checkpoint compresses the last row group again, so idleCheckpointBytes is about one group of outcomes.
const (
	idleCheckpointBytes = 32 << 20
	autoCheckpointBytes = 128 << 20
	checkpointIdleTime  = time.Second
	checkpointOverdue   = 30 * time.Second
)

// next waits for the next changes. It checkpoints a large WAL if none arrives for f.idleTime.
func (f *follower) next(ctx context.Context, after uint64, limit int) ([]loop.Change, error) {
	if f.store.walSize() < f.idleWALBytes {
		f.walSmallAt = time.Now()
		return f.catalogue.Changes(ctx, after, limit)
	}

	idleTime := f.idleTime
	if !f.walSmallAt.IsZero() && time.Since(f.walSmallAt) > checkpointOverdue {
		idleTime /= 20
	}
	idleCtx, cancel := context.WithTimeout(ctx, idleTime)
	changes, err := f.catalogue.Changes(idleCtx, after, limit)
	cancel()
	wasIdle := errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil
	if !wasIdle {
		return changes, err
	}

	if f.store.checkpointing.TryLock() { // or else the file is being copied
		if err := f.store.checkpoint(ctx); err != nil && ctx.Err() == nil {
			f.logger.Warn("checkpoint of the view failed; a later change will retry it",
				"file", filepath.Base(f.path), "error", err)
		}
		f.store.checkpointing.Unlock()
	}
	return f.catalogue.Changes(ctx, after, limit)
}

// limitRows returns a prefix of the changes with about a million rows at most, so that progress is committed even if
// the waiting caller gives up.
func limitRows(changes []loop.Change) []loop.Change {
	rows := int64(0)
	for i := range changes {
		rows += rowsOf(changes[i])
		if rows > 1_000_000 {
			return changes[:max(1, i)]
		}
	}
	return changes
}

// apply applies changes. Each change of a space gets its own transaction with readers excluded, because it
// alters table schemas.
func (f *follower) apply(ctx context.Context, changes []loop.Change) error {
	if hasLargeChange(changes) {
		defer f.threads.useAll(ctx, f.store.db)()
	}

	for len(changes) > 0 {
		// Apply the n changes before the next change of a space together.
		n := 0
		for n < len(changes) && changes[n].Space == nil {
			n++
		}

		if n > 0 {
			if err := f.store.apply(ctx, f.parts, f.scope, changes[:n]); err != nil {
				return err
			}
			changes = changes[n:]
			continue
		}

		done := f.threads.useAll(ctx, f.store.db) // all rows may be rewritten
		f.lockExclusive(ctx)
		err := f.store.apply(ctx, f.parts, f.scope, changes[:1])
		f.mu.Unlock()

		done()
		if err != nil {
			return err
		}
		changes = changes[1:]
	}

	return nil
}

// lockExclusive locks mu for writing. A blocked writer keeps new readers out, and a reader that writes a manifest may
// hold the lock for minutes. So it polls with TryLock, and blocks only after lockPollTimeout.
func (f *follower) lockExclusive(ctx context.Context) {
	tick := time.NewTicker(5 * time.Millisecond)
	timeout := time.NewTimer(lockPollTimeout)
	defer tick.Stop()
	defer timeout.Stop()

	for !f.mu.TryLock() {
		select {
		case <-tick.C:
			continue
		case <-timeout.C:
		case <-ctx.Done():
		}
		f.mu.Lock()
		return
	}
}

const lockPollTimeout = time.Minute

// handleFailure decides what follows a failure to apply changes: a retry, a rebuild, or further retries if a
// rebuild has not helped. An error is fatal if the DuckDB instance or its file is no longer usable. handleFailure
// returns an error to make the caller back off before the retry.
func (f *follower) handleFailure(ctx context.Context, err error, changes []loop.Change) error {
	if isDiskFull(err, f.path) {
		return f.keepFile(err)
	}
	position := f.store.sequence

	// Any change of the batch may be the cause. advance retries them one at a time.
	if len(changes) > 1 && !isFatal(err) {
		f.appliedThrough = position
		f.isolateThrough = changes[len(changes)-1].Sequence
		return err
	}

	if errors.Is(err, loop.ErrUnavailable) {
		return err // a rebuild would need the object too
	}

	f.failures++
	if f.rebuilt && position <= f.failedAt {
		// The rebuild did not help. An instance with a fatal error must still be replaced, but return the error so that
		// the caller backs off.
		if isFatal(err) {
			return errors.Join(err, f.rebuild(ctx, err))
		}
		return err
	}

	if !isFatal(err) && f.failures < maxAttempts {
		return err
	}
	f.rebuilt = true
	f.failedAt = position
	f.failures = 0
	return f.rebuild(ctx, err)
}

// keepFile handles a failure on a full disk, and returns it. The file is intact up to its last commit, and a new one
// would need more space. But DuckDB must open the file again after a fatal error, such as a failed checkpoint.
func (f *follower) keepFile(err error) error {
	if isFatal(err) {
		_ = f.close() // its checkpoint fails too, and the WAL stays
	}
	return err
}

// rebuild replaces the file with an empty one.
func (f *follower) rebuild(ctx context.Context, reason error) error {
	f.logger.Warn("rebuilding the view", "file", filepath.Base(f.path), "at", f.store.sequence, "reason", reason)
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.replaceFile(ctx, func() error { return nil })
}

// replaceFile deletes the file, calls install, which may put another in its place, and opens that or an empty one. The
// caller holds mu.
func (f *follower) replaceFile(ctx context.Context, install func() error) error {
	// Delete the file even if it does not close cleanly.
	_ = f.store.db.Close()
	f.store = nil
	if err := removeFile(f.path); err != nil {
		return err
	}
	if err := install(); err != nil {
		return err
	}

	s, _, err := openStore(ctx, f.path, f.settings, f.cluster)
	if err != nil {
		return err
	}
	f.store = s
	return nil
}

// discardFile deletes a closed file that may be corrupt.
func (f *follower) discardFile() error {
	if err := os.Remove(f.path + crashMarkerSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return removeFile(f.path)
}
