package analytics

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
)

// beginRead registers a read. The files stay open until the returned function is called, and the returned context is
// cancelled when the view closes.
func (v *View) beginRead(ctx context.Context) (context.Context, func(), error) {
	v.mu.Lock()
	defer v.mu.Unlock()

	if v.closed {
		return nil, nil, ErrClosed
	}

	v.reads.Add(1)
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(v.lifetime, func() { cancel(ErrClosed) })
	return ctx, func() {
		stop()
		cancel(nil)
		v.reads.Done()
	}, nil
}

// read runs f on one connection, in a snapshot that has applied atLeast, and returns the snapshot's sequence. f runs
// at most once, because a stale snapshot is detected before it. f must not call read: a writer waiting for the lock in
// between would cause a deadlock.
func (v *View) read(
	ctx context.Context, atLeast uint64, f func(context.Context, *sql.Conn, map[string]*layout) error,
) (uint64, error) {
	for {
		want, err := v.wait(ctx, atLeast)
		if err != nil {
			return 0, err
		}
		sequence, err := v.snapshot(ctx, want, f)
		if !errors.Is(err, errStaleSnapshot) {
			return sequence, err
		}
	}
}

// readSpace is read for the tables of one space.
func (v *View) readSpace(
	ctx context.Context, space string, atLeast uint64, f func(context.Context, *sql.Conn, *layout) error,
) (uint64, error) {
	return v.read(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, spaces map[string]*layout) error {
		if spaces[space] == nil {
			return loop.NotFound("space", "%q is not a space", space)
		}
		return f(ctx, conn, spaces[space])
	})
}

// readEachSpace is like read, but runs f for each space in order of name, up to the first error.
func (v *View) readEachSpace(
	ctx context.Context, atLeast uint64, f func(context.Context, *sql.Conn, *layout) error,
) error {
	_, err := v.read(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, spaces map[string]*layout) error {
		for _, l := range lists.SortedValues(spaces) {
			if err := f(ctx, conn, l); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}

// errStaleSnapshot means that the view is being rebuilt, and a snapshot would be older than an earlier one.
var errStaleSnapshot = errors.New("the view is being rebuilt")

// snapshot makes one attempt of read. It returns errStaleSnapshot if the file is missing, incomplete or behind want.
func (v *View) snapshot(
	ctx context.Context, want uint64, f func(context.Context, *sql.Conn, map[string]*layout) error,
) (sequence uint64, err error) {
	ctx, leave, err := v.beginRead(ctx)
	if err != nil {
		return 0, err
	}
	defer leave()

	scope := v.scope(ctx)
	v.follower.mu.RLock()
	defer v.follower.mu.RUnlock()

	s := v.follower.store
	if s == nil {
		return 0, errStaleSnapshot
	}

	err = s.transact(ctx, func(conn *sql.Conn) error {
		var state viewState
		if err := sqlfile.ScanRow(ctx, conn, &state, queries.Text("view_state")); err != nil {
			return err
		}
		sequence = state.Sequence
		if sequence < max(want, state.Whole) {
			return errStaleSnapshot
		}
		return f(ctx, conn, scope.layouts(s.spaces))
	})

	switch {
	case err == nil:
		return sequence, nil
	case errors.Is(err, errStaleSnapshot):
		return 0, errStaleSnapshot
	case errors.Is(context.Cause(ctx), ErrClosed):
		return 0, ErrClosed
	}

	if isFatal(err) {
		v.mu.Lock()
		v.interrupt(err)
		v.mu.Unlock()
	}
	return 0, fmt.Errorf("analytics: %w", err)
}
