package analytics

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"hone/internal/wait"
)

// copyManager maintains the frozen copies on which child processes run untrusted SQL. It double-buffers two
// files. The current file serves queries, and any number of processes may open it read-only. The other file is closed,
// or is catching up to become current; a query that still runs on it keeps the old contents (see reclaim).
//
// A [Scope] limits a reader to some spaces; nil means all. It has a public part and may have a private one. Each part
// has its own manager, with only one file, to save disk. All managers share one limiter.
type copyManager struct {
	v *View
	// refreshLock is a semaphore that admits one refresh at a time.
	refreshLock chan struct{}
	// followers are opened and closed only by the goroutine that holds refreshLock.
	followers [2]*follower
	// union is used if the manager has the private part of a scope.
	union unionFile

	mu sync.Mutex
	// copies is indexed by file, with nil for a file that has no copy. current serves queries. The other copy
	// is retired: a later refresh may update its file once it is drained.
	copies  [2]*frozenCopy
	current *frozenCopy
}

// frozenCopy is a database file that its follower has closed at one sequence. It goes through these states:
//
//	current  new queries use it
//	retired  by retireCurrent or markDamaged; it takes no new queries, so users only falls
//	drained  retired, and without users; a refresh may change its file
type frozenCopy struct {
	file      int // the index in copyManager.followers and copyManager.copies
	sequence  uint64
	createdAt time.Time
	scope     *Scope
	spaces    map[string]*layout
	// users counts the running queries. A damaged copy failed to open. If some query has no hard link of its own
	// (hasUnlinkedUsers), the file must not change until the queries end.
	users            int
	retired          bool
	damaged          bool
	hasUnlinkedUsers bool
	drained          chan struct{} // closed once the copy is retired and has no users
	extras           extras
}

// extras are those contents of a copy that are written only for a query that needs them.
type extras struct {
	// comments are the SQL comments on tables and columns. repeats is the table _repeats.
	comments, repeats bool
	// lastChange, unless it is 0, is the last change that the query may read. A copy need have no later one.
	lastChange uint64
}

func (e extras) include(wanted extras) bool {
	return (e.comments || !wanted.comments) && (e.repeats || !wanted.repeats)
}

// copyRef is one query's reference to a copy, valid until release.
type copyRef struct {
	*frozenCopy
	manager *copyManager
	// path is the query's own hard link if linked is set.
	path    string
	linked  bool
	cleanup func()
}

// newRef returns a reference to the copy for one query. The query gets a hard link in a private directory, for two
// reasons: DuckDB names and removes spill files beside the database as if it were the only process, and the query must
// not be affected if the file is replaced. The caller holds a.mu.
func (a *copyManager) newRef(r *frozenCopy) (*copyRef, error) {
	path := a.followers[r.file].path
	dir, err := os.MkdirTemp(filepath.Dir(path), queryDir)
	if err != nil {
		return nil, err
	}

	ref := &copyRef{
		frozenCopy: r,
		manager:    a,
		path:       filepath.Join(dir, Catalog+".duckdb"),
		linked:     true,
		cleanup:    func() { _ = os.RemoveAll(dir) }, // if this fails, the next start removes the directory
	}
	if os.Link(path, ref.path) != nil {
		ref.cleanup()
		if _, err := os.Stat(path); err != nil {
			a.markDamagedLocked(r)
			r.signalIfDrained()
			return nil, fmt.Errorf("%w: %w", errDamaged, err)
		}

		// The file system has no hard links, so use the file itself. Two queries that spill at once may then fail.
		ref.path = path
		ref.linked = false
		ref.cleanup = func() {}
		r.hasUnlinkedUsers = true
	}

	r.users++
	return ref, nil
}

// acquire returns a copy that is recent enough, with the wanted extras, and refreshes one if necessary. The
// caller must call release.
func (a *copyManager) acquire(ctx context.Context, scope *Scope, atLeast uint64, wanted extras) (*copyRef, error) {
	if ref, err := a.refCurrent(scope, atLeast, wanted); ref != nil || err != nil {
		return ref, err
	}

	if !wait.Send(ctx, a.refreshLock, struct{}{}) {
		return nil, ctx.Err()
	}
	defer func() { <-a.refreshLock }()

	// During the wait for the lock, the scope may have changed, and another query may have refreshed the copy. Read
	// both again: an outdated scope would rebuild the file.
	for _, current := range a.v.scope(ctx).subscopes() {
		if current.suffix() == scope.suffix() {
			scope = current
		}
	}
	if ref, err := a.refCurrent(scope, atLeast, wanted); ref != nil || err != nil {
		return ref, err
	}
	return a.refresh(ctx, scope, max(atLeast, a.v.highestSequence()), wanted)
}

// refCurrent returns a reference to the current copy if it has applied atLeast and is up to date or within
// QueryLimits.Lag. Otherwise it returns nil.
func (a *copyManager) refCurrent(scope *Scope, atLeast uint64, wanted extras) (*copyRef, error) {
	latest := a.v.highestSequence()
	if wanted.lastChange > 0 {
		latest = min(latest, wanted.lastChange)
		atLeast = min(atLeast, wanted.lastChange)
	}

	// No lag is allowed behind a deletion (C35). The follower records a deletion before it applies it, so lastDeletion
	// may be ahead of the view; a copy need not be.
	appliedDeletion := min(latest, a.v.follower.lastDeletion.Load())
	atLeast = max(atLeast, appliedDeletion)
	a.mu.Lock()
	defer a.mu.Unlock()

	r := a.current
	if r == nil || !scope.equal(r.scope) || !r.extras.include(wanted) {
		return nil, nil
	}

	lag := a.v.o.Queries.Lag
	if scope != nil {
		lag = max(lag, scope.lag)
	}
	isStale := r.sequence < latest && time.Since(r.createdAt) > lag
	if isStale || r.sequence < atLeast {
		return nil, nil
	}
	return a.newRef(r)
}

// release ends a query's use of its copy.
func (a *copyManager) release(ref *copyRef) {
	ref.cleanup()
	a.mu.Lock()
	defer a.mu.Unlock()
	ref.users--
	ref.signalIfDrained()
}

// markDamaged takes a copy that failed to open out of service.
func (a *copyManager) markDamaged(r *frozenCopy) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.markDamagedLocked(r)
}

// markDamagedLocked is markDamaged for a caller that holds a.mu.
func (a *copyManager) markDamagedLocked(r *frozenCopy) {
	if a.current == r {
		a.current = nil
		r.retired = true
		r.damaged = true
	}
}

// signalIfDrained closes r.drained if the copy is retired and has no users left. The caller holds the manager's mu.
func (r *frozenCopy) signalIfDrained() {
	if r.retired && r.users == 0 {
		close(r.drained)
	}
}

// refresh brings a standby file up to the sequence and makes it current. That is the current file itself if no query
// is using it, so that the second file takes disk space only once queries overlap. The caller holds
// a.refreshLock, and must release the result.
func (a *copyManager) refresh(ctx context.Context, scope *Scope, sequence uint64, wanted extras) (*copyRef, error) {
	a.v.idle.stopUsersOf(a)

	// Pick the standby file, and check that the disk has room for it to grow to the size of the view's own file.
	a.mu.Lock()
	file := 0
	switch {
	case scope != nil: // the manager of a scope has only one file
		a.retireCurrent()
	case a.current == nil:
	case a.current.users == 0:
		file = a.current.file
		a.retireCurrent()
	default:
		file = 1 - a.current.file
	}

	retired := a.copies[file]
	standby := a.followers[file]
	growth := fileSize(a.v.follower.path)
	if retired == nil || retired.users == 0 { // otherwise the running queries keep the old file
		growth -= fileSize(standby.path)
	}
	a.mu.Unlock()

	if spare := a.v.spareDisk(); growth > spare {
		const mebibyte = 1 << 20
		free := 2 * spare // spare is half of the free space
		return nil, fmt.Errorf(
			"the view's copy needs %d MiB more, and may take only half of the %d MiB that are free on the disk of --data",
			growth/mebibyte+1, free/mebibyte)
	}

	// Take the file back from the retired copy.
	if retired != nil {
		if err := a.reclaim(ctx, retired, standby); err != nil {
			return nil, fmt.Errorf("update the view's copy: %w", err)
		}
		a.mu.Lock()
		a.copies[file] = nil
		a.mu.Unlock()
	}

	// Only a copy of all spaces can start from a clone of the view's file. A scoped copy must apply the changes.
	standby.scope = scope
	if scope != nil {
		sequence = max(sequence, scope.Sequence)
	} else if err := a.v.cloneIfCheaper(ctx, standby); err != nil && ctx.Err() == nil {
		level := slog.LevelWarn
		if isConflict(err) { // expected on a busy server
			level = slog.LevelDebug
		}
		a.v.o.Logger.Log(ctx, level, "cannot copy the view's file; applying its changes instead",
			"file", filepath.Base(standby.path), "reason", err)
	}

	reached, spaces, err := a.v.catchUpAndClose(ctx, standby, sequence, wanted)
	if err != nil {
		return nil, fmt.Errorf("update the view's copy: %w", err)
	}

	// Make the file current, and retire the previous copy.
	next := &frozenCopy{
		file:      file,
		sequence:  reached,
		createdAt: time.Now(),
		scope:     scope,
		spaces:    spaces,
		drained:   make(chan struct{}),
		extras:    wanted,
	}

	a.mu.Lock()
	defer a.mu.Unlock()

	a.retireCurrent()
	a.copies[file] = next
	a.current = next
	return a.newRef(next)
}

// catchUpAndClose brings a file up to the sequence, and closes it so that query processes can open it. A file that was
// built for another scope is rebuilt from the first change.
func (v *View) catchUpAndClose(
	ctx context.Context, standby *follower, sequence uint64, wanted extras,
) (reached uint64, spaces map[string]*layout, err error) {
	atLowPriority(func() { // posts and decisions have priority
		reached, err = v.follow(ctx, standby, sequence)
		if err == nil && !standby.scope.matches(standby.store) {
			err = standby.rebuild(ctx, errScope)
			if err == nil {
				reached, err = v.follow(ctx, standby, sequence)
			}
		}

		if err == nil && wanted.comments {
			err = standby.store.writeComments(ctx)
		}
		if err == nil && wanted.repeats {
			if err := standby.store.findRepeats(ctx); err != nil && ctx.Err() == nil { // the query is only slower
				v.o.Logger.Warn("cannot list the repeated outcomes", "error", err)
			}
		}
		if err == nil {
			spaces = standby.store.spaces
		}
		err = errors.Join(err, standby.close())
	})
	return reached, spaces, err
}

// retireCurrent takes the current copy, if any, out of service. The caller holds a.mu.
func (a *copyManager) retireCurrent() {
	if a.current != nil {
		a.current.retired = true
		a.current.signalIfDrained()
		a.current = nil
	}
}

// fileSize returns 0 for a missing file.
func fileSize(path string) int64 {
	if info, err := os.Stat(path); err == nil {
		return info.Size()
	}
	return 0
}

// follow applies changes to a file until it reaches the sequence, which must exist in the catalogue, and returns the
// sequence that it reached. A file that has missed changes must go on to completeAt, where it has made up for them.
func (v *View) follow(ctx context.Context, f *follower, sequence uint64) (uint64, error) {
	if err := f.open(ctx); err != nil {
		return 0, err
	}

	for failures := 0; f.store == nil || f.store.sequence < max(sequence, f.store.completeAt); {
		err := f.advance(ctx)
		if ctx.Err() != nil {
			return 0, ctx.Err()
		}
		if err == nil {
			failures = 0
			continue
		}

		failures++
		if failures > maxAttempts {
			return 0, err
		}
		if !wait.Sleep(ctx, v.o.Backoff) {
			return 0, ctx.Err()
		}
	}

	// An earlier caller may have given up before the deleted rows were dropped.
	f.dropDeletedRows(ctx)
	return f.store.sequence, nil
}
