package coordinator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"time"

	"hone/api"
	"hone/coordinator/operations"
	"hone/coordinator/state"
	"hone/loop"
)

// Snapshots stores snapshots of the state in the lake, each under the time of its last log entry. Package lake
// implements it.
type Snapshots interface {
	PutSnapshot(ctx context.Context, at time.Time, write func(io.Writer) error) error
	// Snapshots lists the stored snapshots, newest first.
	Snapshots(ctx context.Context) ([]time.Time, error)
	OpenSnapshot(ctx context.Context, at time.Time) (io.ReadCloser, error)
	DeleteSnapshot(ctx context.Context, at time.Time) error
}

// Maintenance schedules the leader's periodic jobs. An interval of 0 disables its job.
type Maintenance struct {
	SnapshotEvery time.Duration
	// SnapshotsKept is how many snapshots are kept; at least one is.
	SnapshotsKept int
	CollectEvery  time.Duration
}

// The periodic jobs, as [Coordinator.FailingJobs] names them.
const (
	snapshotJob = "snapshot"
	collectJob  = "gc"
)

// retryJobAfter is the longest wait before a failed job is retried.
const retryJobAfter = 5 * time.Minute

// FailingJobs reports, for each scheduled job, whether its last run on this leader failed.
func (c *Coordinator) FailingJobs() map[string]bool {
	failing := map[string]bool{}
	if t, err := c.currentTerm(); err == nil {
		t.jobFailed.Range(func(job, failed any) bool {
			failing[job.(string)] = failed.(bool)
			return true
		})
	}
	return failing
}

// runEvery runs a job whenever the wall clock reaches a multiple of interval, and also at once if atStart is set. A
// failed job is retried within retryJobAfter.
//
// The schedule follows the clock, and not the start of the term, because a cluster that restarts every day would
// otherwise never run a daily job.
func (t *term) runEvery(
	ctx context.Context, name string, interval time.Duration, atStart bool, job func(context.Context) error,
) error {
	var err error // of the previous run
	for ; ; atStart = false {
		t.jobFailed.Store(name, err != nil)
		delay := time.Until(time.Now().Truncate(interval).Add(interval))
		if atStart {
			delay = 0
		} else if err != nil {
			delay = min(delay, retryJobAfter)
		}

		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		err = job(ctx)
		if err != nil && ctx.Err() == nil {
			t.log.Warn("a scheduled job failed; retrying", "job", name, "error", err)
		}
	}
}

// collectPeriodically runs garbage collection as an operation, so that its progress is visible.
func (t *term) collectPeriodically(ctx context.Context) error {
	return t.runEvery(ctx, collectJob, t.options.Maintenance.CollectEvery, false, func(ctx context.Context) error {
		// cause is the collection's own error, for the log. The operation's error is for clients, and may replace it.
		var cause error
		collect := func(ctx context.Context, progress operations.ProgressFunc) (api.OperationResult, error) {
			var out api.Collected
			out, cause = t.collect(ctx, api.Collect{}, progress)
			return api.OperationResult{Collected: &out}, cause
		}

		operation := api.Operation{ID: "scheduled-gc", Kind: "collect"}
		_, err := t.operations.Start(operation, operations.Audience{}, collect).Wait(ctx)

		if ctx.Err() == nil && cause != nil {
			return cause
		}
		return err
	})
}

// snapshotPeriodically stores a snapshot at every interval, and also at the start of the term if the latest is overdue.
func (t *term) snapshotPeriodically(ctx context.Context) error {
	m := t.options.Maintenance
	stored, err := t.options.Snapshots.Snapshots(ctx)
	overdue := err != nil || len(stored) == 0 || time.Since(stored[0]) > m.SnapshotEvery
	return t.runEvery(ctx, snapshotJob, m.SnapshotEvery, overdue, func(ctx context.Context) error {
		return t.snapshot(ctx, m.SnapshotsKept)
	})
}

// snapshot stores the state in the lake, and then deletes all but the newest keep snapshots (C38).
func (t *term) snapshot(ctx context.Context, keep int) error {
	t.coordinator.snapshotMu.Lock()
	defer t.coordinator.snapshotMu.Unlock()
	defer t.options.OnMaintenance()

	// A leader that runs on an outdated copy of the data directory must store nothing, because a restore would take its
	// snapshot for the latest. claimLake detects that.
	if err := t.claimLake(ctx); err != nil {
		return err
	}
	snapshot, err := t.node.Snapshot()
	if err != nil {
		return err
	}

	store := t.options.Snapshots
	if err := store.PutSnapshot(ctx, time.UnixMicro(snapshot.Time()), snapshot.Encode); err != nil {
		return err
	}

	// Confirm that this node still leads before deleting older snapshots. If it was deposed, the new leader may have
	// collected garbage without seeing the snapshot that was just stored. That snapshot may then lack objects, and the
	// older ones are still needed.
	if err := errors.Join(t.node.Verify(), ctx.Err()); err != nil {
		return fmt.Errorf("snapshot: %w", err)
	}
	stored, err := store.Snapshots(ctx)
	if err != nil {
		return err
	}

	for _, at := range stored[min(len(stored), max(keep, 1)):] {
		if err := store.DeleteSnapshot(ctx, at); err != nil {
			return err
		}
	}
	return nil
}

// storedSnapshots lists the snapshots in the lake, newest first. It first waits for any snapshot that is being written.
// So a snapshot that is missing from the list will be taken later, from a state that is newer than this call.
func (t *term) storedSnapshots(ctx context.Context) ([]time.Time, error) {
	if t.options.Snapshots == nil {
		return nil, nil
	}
	t.coordinator.snapshotMu.Lock()
	defer t.coordinator.snapshotMu.Unlock()
	return t.options.Snapshots.Snapshots(ctx)
}

// pinnedKeys returns the keys that stored snapshots reference, which garbage collection must keep (C38). An unreadable
// snapshot is an error, because its references are unknown.
//
// The caller must read the state's own references first. A snapshot that is not listed here then has a newer state than
// the one that the caller read, and so references nothing that the caller takes for garbage.
//
// cache saves reading the objects that the state and the snapshots share again, and aside collects unreadable objects.
func (t *term) pinnedKeys(ctx context.Context, cache packLists, aside setAside) (map[string]bool, error) {
	stored, err := t.storedSnapshots(ctx)
	if err != nil {
		return nil, err
	}

	pinned := map[string]bool{}
	for _, at := range stored {
		s, err := t.readSnapshot(ctx, at)
		if errors.Is(err, fs.ErrNotExist) {
			continue // replaced by a newer one
		} else if err != nil {
			return nil, unreadableSnapshot(at, err)
		}

		keys, _, err := t.referencedKeys(ctx, func(read func(*state.State)) { read(s) }, cache, aside)
		if errors.Is(err, errObjectLost) {
			t.log.Warn("a snapshot in the lake cannot be restored, and keeps no objects", "snapshot", at, "error", err)
			continue
		} else if err != nil {
			return nil, err
		}

		maps.Copy(pinned, keys)
	}

	return pinned, nil
}

func (t *term) readSnapshot(ctx context.Context, at time.Time) (*state.State, error) {
	r, err := t.options.Snapshots.OpenSnapshot(ctx, at)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return state.Restore(r)
}

func unreadableSnapshot(at time.Time, cause error) error {
	return loop.Conflict("snapshots",
		"the lake's snapshot of %s is unreadable (%v), so nothing was deleted: retry, or run hone lake gc --replace-snapshots",
		at.Format(time.RFC3339), cause)
}
