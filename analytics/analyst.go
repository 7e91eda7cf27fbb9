package analytics

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"hone/internal/duck"
	"hone/internal/invalid"
	"hone/internal/wait"
)

// This file runs the SQL of analysts (users). A query takes these steps:
//
//  1. withStatement parses the query, and waits until the view has applied the requested sequence.
//  2. runAdmitted waits for a slot of the queryLimiter.
//  3. runOnce acquires queryFiles: one frozen copy of the view, or two (see union.go). It refreshes a stale one.
//  4. A sandboxed process, new or idle, opens the copy and returns the rows (see child.go and process_pool.go).

// Result holds the rows of an analyst's query.
type Result struct {
	Columns []Column
	// Rows have one value per column, as encoding/json decodes them with UseNumber: nil, bool, json.Number, string,
	// []any and map[string]any. NaN and infinities are the strings "NaN", "Infinity" and "-Infinity"; an integer beyond
	// 64 bits is a string; times are RFC 3339 in UTC, without an offset if their type has no time zone; durations are
	// ISO 8601, bytes base64.
	Rows [][]any
	// Sequence is the last change that the result reflects.
	Sequence uint64
	// Truncated is set if the query had more rows.
	Truncated bool
}

// Column is a result column; Type is the name of its DuckDB type.
type Column struct {
	Name string
	Type string
}

// copiesFor returns the manager that serves a part of a scope, and creates it on first use. For nil, it returns that of
// the readers who see all spaces.
func (v *View) copiesFor(scope *Scope) *copyManager {
	v.mu.Lock()
	defer v.mu.Unlock()

	suffix := scope.suffix()
	if v.copyManagers[suffix] == nil {
		a := &copyManager{v: v, refreshLock: make(chan struct{}, 1)}
		names := []string{"0", "1"}
		if scope != nil {
			names = []string{suffix}
		}

		for i, name := range names {
			a.followers[i] = v.newFollower("_copy"+name+".duckdb", v.o.Memory/2, v.o.Threads)
		}
		if scope != nil && scope.private {
			a.followers[0].settings += "&" + smallBlocks
		}
		v.copyManagers[suffix] = a
	}

	return v.copyManagers[suffix]
}

// Query runs one SQL query on a copy of the view that has applied atLeast and is at most QueryLimits.Lag
// behind. It returns at most limit rows, capped by QueryLimits.Rows; 0 means that cap. Invalid SQL and exceeded
// limits yield a *loop.Error.
func (v *View) Query(ctx context.Context, query string, atLeast uint64, limit int) (Result, error) {
	if limit <= 0 || limit > v.o.Queries.Rows {
		limit = v.o.Queries.Rows
	}
	var result Result
	err := v.withStatement(ctx, query, atLeast, func(ctx context.Context, s statement) (err error) {
		result, err = v.query(ctx, s, atLeast, limit)
		return err
	})
	return result, err
}

// withStatement parses a query and passes it to run once the view has applied atLeast.
func (v *View) withStatement(
	ctx context.Context, query string, atLeast uint64, run func(context.Context, statement) error,
) error {
	s, err := parseStatement(query)
	if err != nil {
		return err
	}
	return v.whenReached(ctx, atLeast, func(ctx context.Context) error { return run(ctx, s) })
}

// whenReached calls do once the view has applied atLeast. The view keeps its files open until do returns.
func (v *View) whenReached(ctx context.Context, atLeast uint64, do func(context.Context) error) error {
	if err := v.Wait(ctx, atLeast); err != nil {
		return fmt.Errorf("query: %w", err)
	}

	// After a purge, wait until the view has replaced its file: cloning that is cheaper than building a copy.
	if err := v.WaitPurged(ctx, 0); err != nil {
		return fmt.Errorf("query: %w", err)
	}

	ctx, leave, err := v.beginRead(ctx)
	if err != nil {
		return err
	}
	defer leave()

	err = do(ctx)
	if err != nil && errors.Is(context.Cause(ctx), ErrClosed) {
		return ErrClosed
	}
	return err
}

// query runs a parsed statement in a child process, and collects at most limit rows.
func (v *View) query(ctx context.Context, s statement, atLeast uint64, limit int) (result Result, err error) {
	err = v.runAdmitted(ctx, s, atLeast, v.o.Queries.Time,
		func(ctx context.Context, _ *ticket, q request, files *queryFiles, _ func()) error {
			q.Limit = limit
			result, err = v.idle.query(ctx, q, files)
			result.Sequence = files.sequence
			return err
		})
	if err != nil {
		return Result{}, err
	}
	return result, nil
}

// attemptFunc runs a query's child process once, on the given files. Calling progressed restarts the timeout.
type attemptFunc func(ctx context.Context, ticket *ticket, q request, files *queryFiles, progressed func()) error

// runAdmitted runs a query once the limiter admits it. It retries after every preemption, and once if
// the copy is damaged.
func (v *View) runAdmitted(
	ctx context.Context, s statement, atLeast uint64, timeout time.Duration, run attemptFunc,
) error {
	ticket := v.limiter.enqueue()
	defer ticket.release()

	for retried := false; ; {
		if err := ticket.wait(ctx); err != nil {
			return fmt.Errorf("query: waiting for other queries to end: %w", err)
		}

		switch err := v.runOnce(ctx, ticket, s, atLeast, timeout, run); {
		case err == nil:
			return nil
		case errors.Is(err, errPreempted): // wait for a slot again
		case errors.Is(err, errDamaged) && !retried && ctx.Err() == nil:
			retried = true
		default:
			return fmt.Errorf("query: %w", err)
		}
	}
}

// runOnce makes one attempt: it acquires a copy, calls run, and turns a timeout or a crash into a *loop.Error.
func (v *View) runOnce(
	ctx context.Context, ticket *ticket, s statement, atLeast uint64, timeout time.Duration, run attemptFunc,
) error {
	scope := v.scope(ctx)
	var files queryFiles
	defer files.release()

	// Record the outcome for View.Failure, unless the caller gave up.
	wanted := extras{comments: s.wantsComments(), repeats: s.wantsRepeats()}
	reached := v.highestSequence()
	if reached >= atLeast { // otherwise the follower has not seen all changes that count
		wanted.lastChange = v.follower.recent.lastReadBy(&s)
	}
	err := files.acquire(ctx, v, scope, atLeast, wanted)
	if wanted.lastChange > 0 && files.sequence >= wanted.lastChange {
		files.sequence = max(files.sequence, reached)
	}
	if ctx.Err() == nil {
		v.mu.Lock()
		v.copyErr = err
		v.copyFailedAt = time.Now()
		v.mu.Unlock()
	}

	if err != nil {
		return &StalledError{err}
	}
	live, err := v.liveRowsFor(ctx, &s, scope)
	if err != nil {
		return err
	}

	timeoutCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	timer := time.AfterFunc(timeout, cancel)
	defer timer.Stop()
	progressed := func() { timer.Reset(timeout) }

	req := files.request
	req.Text = s.text
	req.First = s.first
	req.Live = live
	req.Comments = s.wantsComments()
	req.Limits = v.o.Queries
	if share, isKnown := v.diskShare(); isKnown {
		req.Limits.Disk = min(req.Limits.Disk, share)
	}

	err = ticket.run(timeoutCtx, func(ctx context.Context) error { return run(ctx, ticket, req, &files, progressed) })
	crash, crashed := errors.AsType[*crashError](err)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case timeoutCtx.Err() != nil:
		return invalid.Errorf("query", "it ran for longer than %v", timeout).
			WithRemedy(lessData)
	case crashed:
		v.o.Logger.Warn("a query crashed its process", "query", s.text[:min(len(s.text), 200)], "error", crash)
		return invalid.Errorf("query", "its process crashed, most likely because it ran out of memory").
			WithRemedy(lessData)
	case errors.Is(err, errDamaged):
		files.markDamaged()
	}

	return err
}

// queryDir is the prefix of the temporary directories of queries.
const queryDir = "query-"

// Catalog is the SQL name of the database that queries see. DuckDB takes it from the file name.
const Catalog = "hone"

// TrustedQuery runs SQL that this program wrote on the view itself, so it needs no copy and no process. It has no
// sandbox, and ignores the reader's [Scope]: the caller must have checked that the reader may see the result. The
// numbers in the rows keep their Go types. One query runs at a time, because it shares the view's memory with
// decisions.
func (v *View) TrustedQuery(ctx context.Context, query string, atLeast uint64) (result Result, err error) {
	result.Sequence, err = v.readTrusted(ctx, atLeast, func(ctx context.Context, conn *sql.Conn) error {
		return (&statement{text: query}).rows(ctx, conn, query, func(columns []Column) error {
			result.Columns = columns
			return nil
		}, func(row []any) error {
			result.Rows = append(result.Rows, slices.Clone(row))
			return nil
		})
	})
	if err != nil {
		return Result{}, fmt.Errorf("query: %w", err)
	}
	return result, nil
}

// TrustedScan is like TrustedQuery, but passes the rows to a function in batches, which is much faster. DuckDB has the
// whole result in memory meanwhile.
func (v *View) TrustedScan(ctx context.Context, query string, atLeast uint64, each func(arrow.RecordBatch) error) error {
	_, err := v.readTrusted(ctx, atLeast, func(ctx context.Context, conn *sql.Conn) error {
		return duck.ReadArrow(ctx, conn, query, nil, each)
	})
	return err
}

func (v *View) readTrusted(ctx context.Context, atLeast uint64, f func(context.Context, *sql.Conn) error) (uint64, error) {
	if !wait.Send(ctx, v.ownQueryLock, struct{}{}) {
		return 0, ctx.Err()
	}
	defer func() { <-v.ownQueryLock }()

	return v.read(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, _ map[string]*layout) error {
		ctx, cancel := context.WithTimeout(ctx, v.o.Queries.Time)
		defer cancel()
		return f(ctx, conn)
	})
}
