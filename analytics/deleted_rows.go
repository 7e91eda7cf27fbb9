package analytics

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
)

// This file rewrites the row groups that have deleted rows.
//
// DuckDB keeps 16 KiB for each vector with a deleted row, outside the memory that it can evict, in every process that
// reads the table. Rejected duplicates are spread over all vectors, so they would cost each query 8 bytes for every row
// of the table. A checkpoint does not help: it drops a row group only if it is empty, or fits into its neighbours. So
// the store moves the remaining rows to the end of the table, which leaves their row groups empty.
//
// DuckDB tells where a row group starts only after it has read the whole table. The store therefore works on windows of
// as many row ids as a full row group has, and only on runs of them. The row groups at the two ends of a run may
// keep deleted rows.

const (
	// maxVoidedVectors is the number of vectors that voids may touch before the store looks for runs to rewrite.
	maxVoidedVectors = 256
	// minDeletedRows is the number of deleted rows from which a window is worth rewriting. A row group with fewer costs
	// 256 KiB, which is DuckDB's smallest allocation.
	minDeletedRows = 4
	// minRunWindows is the length of the shortest run that is rewritten. Its ends may cost as much as a shorter run.
	minRunWindows = 3
	// windowsPerMove limits the rows of one transaction.
	windowsPerMove = 8
)

// vectorsOf estimates how many vectors hold the rows of a void. The rows of a part are adjacent in the table.
func vectorsOf(v *loop.Void) int64 {
	vectors := map[uint32]bool{}
	for _, row := range v.Rows {
		vectors[row/chunkRows] = true
	}
	return int64(len(vectors))
}

// dropDeletedRows is like the store's method, but only logs a failure: the file still has the right rows.
func (f *follower) dropDeletedRows(ctx context.Context) {
	if err := f.store.dropDeletedRows(ctx); err != nil && ctx.Err() == nil {
		f.logger.Warn("cannot rewrite the row groups with deleted rows; queries will need more memory",
			"file", filepath.Base(f.path), "error", err)
	}
}

// dropDeletedRows rewrites the runs of row groups that have deleted rows, if enough rows were voided since it last
// ended. If the context ends first, the next call continues.
func (s *store) dropDeletedRows(ctx context.Context) error {
	if s.voidedVectors < maxVoidedVectors {
		return nil
	}

	s.writing.Lock()
	defer s.writing.Unlock()

	err := s.rewriteTables(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}

	// After a failure, too, the next attempt waits for further voids. It would otherwise delay every change.
	s.voidedVectors = 0
	_, resetErr := s.db.ExecContext(ctx, "UPDATE _view SET voided = 0")
	return errors.Join(err, resetErr)
}

func (s *store) rewriteTables(ctx context.Context) error {
	// A merge of row groups would change the row ids between two moves.
	if err := s.setVacuum(ctx, true); err != nil {
		return err
	}

	for _, l := range lists.SortedValues(s.spaces) {
		for _, kind := range partKinds {
			if err := s.rewriteTable(ctx, l, kind); err != nil {
				return fmt.Errorf("table %s: %w", l.table(string(kind)), err)
			}
		}
	}
	return nil
}

// rewriteTable moves the rows of each run of windows with deleted rows.
func (s *store) rewriteTable(ctx context.Context, l *layout, kind loop.PartKind) error {
	// A factor or a metric of this name hides DuckDB's row ids.
	hidesRowIDs := func(c sqlColumn) bool { return strings.EqualFold(c.name, "rowid") }
	if slices.ContainsFunc(l.tableColumns(kind), hidesRowIDs) {
		return nil
	}

	table := l.table(string(kind))
	var hasRun bool
	query := queries.Text("may_have_run", table, minRunWindows*rowGroup, l.schema, kind)
	if err := s.db.QueryRowContext(ctx, query).Scan(&hasRun); err != nil || !hasRun {
		return err
	}

	// Drop the row groups that are empty already, so that the row ids before a move stay the same.
	if err := s.dropEmptyRowGroups(ctx); err != nil {
		return err
	}

	type run struct{ First, Last int64 }
	query = queries.Text("runs_with_deleted_rows", table, rowGroup, minDeletedRows, minRunWindows)
	runs, err := sqlfile.Scan[run](s.db.QueryContext(ctx, query))
	if err != nil {
		return err
	}

	// Work backwards: when a checkpoint drops a row group, the row ids after it change.
	for _, r := range runs {
		for end := r.Last + 1; end > r.First; end -= windowsPerMove {
			start := max(r.First, end-windowsPerMove)
			if err := s.moveRows(ctx, l, kind, start*rowGroup, end*rowGroup); err != nil {
				return err
			}
			if err := s.dropEmptyRowGroups(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// moveRows moves the rows with ids from start up to, but not including, end to the end of their table.
func (s *store) moveRows(ctx context.Context, l *layout, kind loop.PartKind, start, end int64) error {
	var stored []string
	for _, c := range l.tableColumns(kind) {
		isDerived := slices.ContainsFunc(l.derived, func(d derived) bool { return d.base == c.name })
		if !isDerived {
			stored = append(stored, ident(c.name))
		}
	}

	// Until the commit, the inserted rows have ids above those of all stored rows.
	table := l.table(string(kind))
	isMoved := fmt.Sprintf("rowid >= %d AND rowid < %d", start, end)
	return s.transact(ctx, func(conn *sql.Conn) error {
		inserted, err := rowsAffected(conn.ExecContext(ctx, queries.Text("copy_rows", table, sqlList(stored), isMoved)))
		if err != nil {
			return err
		}

		deleted, err := rowsAffected(conn.ExecContext(ctx, "DELETE FROM "+table+" WHERE "+isMoved))
		if err == nil && deleted != inserted {
			return fmt.Errorf("a move has inserted %d rows, but deleted %d", inserted, deleted)
		}
		return err
	})
}

// dropEmptyRowGroups checkpoints, unless a copy of the file or a reader prevents that. A later checkpoint then drops
// the row groups.
func (s *store) dropEmptyRowGroups(ctx context.Context) error {
	if !s.checkpointing.TryLock() {
		return nil
	}
	defer s.checkpointing.Unlock()

	if err := s.checkpoint(ctx); !isConflict(err) {
		return err
	}
	return nil
}

func rowsAffected(result sql.Result, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	return result.RowsAffected()
}
