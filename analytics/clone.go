//go:build duckdb_arrow && cgo

package analytics

import (
	"context"
	"errors"
	"os"
)

// The costs of updating a copy, in units of the time to insert one row: about 6 µs.
const (
	rowsPerChange = 250
	bytesPerRow   = 4000   // the file system copies this many bytes in one unit
	rowsPerClone  = 20_000 // for the checkpoint, and for opening the new file
)

// cloneIfCheaper replaces a copy by the view's own file, unless it is cheaper to apply the changes that the copy lacks.
// The copy must have all spaces. The caller holds the analyst's refreshLock, so a purge deletes the result (see
// discardCopies).
func (v *View) cloneIfCheaper(ctx context.Context, f *follower) error {
	copySequence := uint64(0)
	if _, err := os.Stat(f.path); err == nil {
		if err := f.open(ctx); err != nil {
			return err
		}
		copySequence = f.store.sequence
	}
	latest := v.highestSequence()
	v.follower.mu.RLock()
	defer v.follower.mu.RUnlock()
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
	err = s.db.QueryRowContext(ctx, `SELECT coalesce(sum(rows), 0)::BIGINT FROM parts WHERE reference > ?`, copySequence).Scan(&rows)
	if err != nil || copySequence > 0 && rows+rowsPerChange*int64(latest-copySequence) < rowsPerClone+info.Size()/bytesPerRow {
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
	s.writing.Lock()
	defer func() { err = errors.Join(err, limitWAL(autoCheckpointBytes)) }()
	err = errors.Join(limitWAL(1<<50), s.checkpoint(ctx))
	s.writing.Unlock()
	if err != nil {
		return err
	}
	return copyFile(ctx, s.path, path, nil)
}
