package analytics

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"

	"hone/internal/wait"
)

// This file manages the files of the copies that analysts query (see copyManager): it takes a file back from the
// queries that still read it, deletes the copies after a purge, and clones the view's own file into a copy.
//
// A copy is frozen at one sequence for queries. Once retired it takes no new queries, and it is
// drained when the last one has ended. A refresh reopens its file, and applies the newer changes. Each query normally
// opens the file through a hard link of its own, so the file's path can be given to another file meanwhile.

// reclaimAfter is how long a refresh waits for the queries on the file that it needs before it copies the file. Most
// queries finish sooner than a copy would.
const reclaimAfter = 200 * time.Millisecond

// reclaim makes the file of a retired copy writable again. Long-running queries keep the old contents
// through their hard links, and the path gets a copy. Each such query thus costs the disk space of one file,
// and the number of files never exceeds the number of queries plus two. If the copy fails, as on a full disk,
// the refresh waits for the queries.
func (a *copyManager) reclaim(ctx context.Context, old *frozenCopy, f *follower) error {
	a.mu.Lock()
	damaged := old.damaged
	shared := old.hasUnlinkedUsers
	a.mu.Unlock()

	// Queries with their own hard links are not affected when a damaged file is deleted, so they need not be detached.
	if shared || !damaged {
		if err := a.detachQueries(ctx, old, f.path, shared); err != nil {
			return err
		}
	}

	if damaged {
		a.v.o.Logger.Warn("rebuilding the view", "file", filepath.Base(f.path), "reason", errDamaged)
		return f.discardFile()
	}
	return nil
}

// detachQueries blocks until no query uses the file at path. It waits briefly for the queries to end, and then replaces
// the file with a copy. If shared is set, some query has no hard link of its own, so it can only wait.
func (a *copyManager) detachQueries(ctx context.Context, old *frozenCopy, path string, shared bool) error {
	timeout := time.NewTimer(reclaimAfter)
	defer timeout.Stop()

	select {
	case <-old.drained:
		return nil
	case <-ctx.Done():
	case <-timeout.C:
		err := errors.New("the file system does not support hard links")
		if !shared {
			err = copyFile(ctx, path, path, old.drained) // the queries keep the original
		}
		if err == nil {
			return nil
		}
		if ctx.Err() == nil {
			a.v.o.Logger.Warn("cannot copy the view; new rows become visible when running queries end",
				"file", filepath.Base(path), "reason", err)
		}
	}

	if !wait.For(ctx, old.drained) {
		return fmt.Errorf("waiting for queries on an older copy: %w", ctx.Err())
	}
	return nil
}

// copyFile atomically replaces the file at path with a copy of source. If drained is closed first, it changes nothing.
func copyFile(ctx context.Context, source, path string, drained <-chan struct{}) error {
	from, err := os.Open(source)
	if err != nil {
		return err
	}
	defer from.Close()

	tempPath := filepath.Join(filepath.Dir(path), queryDir+filepath.Base(path))
	to, err := os.OpenFile(tempPath, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(tempPath) }() // unless it was renamed

	// Copy in chunks, so that the copy can be abandoned between them.
	for err == nil {
		select {
		case <-drained:
			return to.Close()
		case <-ctx.Done():
			return errors.Join(ctx.Err(), to.Close())
		default:
			_, err = io.CopyN(to, from, 64<<20) // many file systems share the blocks (reflink)
		}
	}

	if !errors.Is(err, io.EOF) {
		return errors.Join(err, to.Close())
	}
	if err := errors.Join(to.Sync(), to.Close()); err != nil {
		return err
	}
	return os.Rename(tempPath, path)
}

// discardCopies deletes the copies of all scopes, including those from before a restart. Running queries keep their
// files until they end, and the next query builds a new copy.
func (v *View) discardCopies(ctx context.Context) error {
	v.mu.Lock()
	analysts := maps.Clone(v.copyManagers)
	v.mu.Unlock()

	// Hold every refresh lock until the files are gone, so that no refresh writes a copy meanwhile.
	for _, a := range analysts {
		if !wait.Send(ctx, a.refreshLock, struct{}{}) {
			return ctx.Err()
		}
		defer func() { <-a.refreshLock }()
		a.mu.Lock()
		a.current = nil
		a.copies = [2]*frozenCopy{}
		a.mu.Unlock()
		v.idle.stopUsersOf(a)
	}

	files, err := os.ReadDir(v.o.Dir)
	for _, file := range files {
		if strings.HasPrefix(file.Name(), "_copy") {
			err = errors.Join(err, os.RemoveAll(filepath.Join(v.o.Dir, file.Name())))
		}
	}
	return err
}

// The costs of updating a copy, in units of the time to insert one row: about 6 µs.
const (
	rowsPerChange = 250    // for applying one change, apart from its rows
	bytesPerRow   = 4000   // the file system copies this many bytes in one unit
	rowsPerClone  = 20_000 // for the checkpoint, and for opening the new file
)

// cloneIfCheaper replaces a copy by the view's own file, unless it is cheaper to apply the changes that the copy lacks.
// The copy must have all spaces. The caller holds the manager's refreshLock, so a purge deletes the result (see
// discardCopies).
func (v *View) cloneIfCheaper(ctx context.Context, f *follower) error {
	copySequence := uint64(0) // stays 0 if there is no copy yet
	if _, err := os.Stat(f.path); err == nil {
		if err := f.open(ctx); err != nil {
			return err
		}
		copySequence = f.store.sequence
	}

	latest := v.highestSequence()
	v.follower.mu.RLock()
	defer v.follower.mu.RUnlock()

	// Do not clone a file that is missing, may hold purged rows, or is no newer than the copy.
	s := v.follower.store
	if s == nil || s.tainted.Load() || copySequence >= latest {
		return nil
	}
	info, err := os.Stat(s.path)
	if err != nil {
		return err
	}

	// Keep an existing copy if inserting the rows and changes that it lacks costs less than copying the file.
	var rows int64
	err = s.db.QueryRowContext(ctx, queries.Text("rows_added_after"), copySequence).Scan(&rows)
	applyCost := rows + rowsPerChange*int64(latest-copySequence)
	cloneCost := rowsPerClone + info.Size()/bytesPerRow
	if err == nil && copySequence > 0 { // a clone lacks the list of repeats
		var searched int64
		err = f.store.db.QueryRowContext(ctx, queries.Text("rows_searched")).Scan(&searched)
		cloneCost += searched / searchesPerRow
	}
	if err != nil || (copySequence > 0 && applyCost < cloneCost) {
		return err
	}

	if err := errors.Join(f.close(), removeFile(f.path)); err != nil {
		return err
	}
	return s.copyTo(ctx, f.path)
}

// copyTo copies the file as of a checkpoint. Transactions continue meanwhile: until the next checkpoint they write only
// to the WAL and to free blocks.
func (s *store) copyTo(ctx context.Context, path string) (err error) {
	limitWAL := func(bytes int64) error {
		_, err := s.db.ExecContext(context.WithoutCancel(ctx), "SET GLOBAL wal_autocheckpoint = '"+kibibytes(bytes)+"'")
		return err
	}

	// Checkpoint while writes are paused, and prevent further checkpoints until the copy is done: the lock excludes the
	// follower's, and an unreachable WAL limit excludes DuckDB's automatic ones.
	s.checkpointing.Lock()
	defer s.checkpointing.Unlock()

	defer func() { err = errors.Join(err, limitWAL(autoCheckpointBytes)) }()

	s.writing.Lock()

	err = errors.Join(limitWAL(1<<50), s.checkpoint(ctx))
	s.writing.Unlock()

	if err != nil {
		return err
	}
	return copyFile(ctx, s.path, path, nil)
}
