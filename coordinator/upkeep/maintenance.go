package upkeep

import (
	"context"
	"slices"
	"time"

	"hone/api"
	"hone/coordinator/operations"
	"hone/coordinator/state"
)

// Maintenance schedules the leader's periodic jobs. An interval of 0 disables its job.
type Maintenance struct {
	SnapshotEvery time.Duration
	// SnapshotsKept is how many snapshots are kept; at least one is.
	SnapshotsKept int
	CollectEvery  time.Duration
}

// DefaultMaintenance is the schedule of a server without flags.
func DefaultMaintenance() Maintenance {
	return Maintenance{SnapshotEvery: time.Hour, SnapshotsKept: 24, CollectEvery: 24 * time.Hour}
}

// The periodic jobs, as [Keeper.FailingJobs] names them.
const (
	snapshotJob = "snapshot"
	collectJob  = "gc"
)

// retryJobAfter is the longest wait before a failed job is retried.
const retryJobAfter = 5 * time.Minute

// FailingJobs reports, for each scheduled job, whether its last run on this leader failed.
func (k *Keeper) FailingJobs() map[string]bool {
	failing := map[string]bool{}
	if t, err := k.currentTerm(); err == nil {
		t.jobFailed.Range(func(job, failed any) bool {
			failing[job.(string)] = failed.(bool)
			return true
		})
	}
	return failing
}

// runEvery runs a job whenever the wall clock reaches a multiple of interval, but first within firstWithin at the
// latest. A failed job is retried within retryJobAfter.
//
// The schedule follows the clock, and not the start of the term, because a cluster that restarts every day would
// otherwise never run a daily job.
func (t *Term) runEvery(
	ctx context.Context, name string, interval, firstWithin time.Duration, job func(context.Context) error,
) error {
	var err error // of the previous run
	for within := firstWithin; ; within = interval {
		t.jobFailed.Store(name, err != nil)
		delay := min(within, time.Until(time.Now().Truncate(interval).Add(interval)))
		if err != nil {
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
func (t *Term) collectPeriodically(ctx context.Context) error {
	// A server that is always down at the scheduled time must purge too.
	interval := t.options.Maintenance.CollectEvery
	firstWithin := interval
	isOverdue := func(d state.Deletion) bool { return time.Since(time.UnixMicro(d.At)) > interval }
	if slices.ContainsFunc(t.unpurgedDeletions(), isOverdue) {
		firstWithin = retryJobAfter
	}

	return t.runEvery(ctx, collectJob, interval, firstWithin, func(ctx context.Context) error {
		// cause is the collection's own error, for the log. The operation's error is for clients, and may replace it.
		var cause error
		collect := func(ctx context.Context, progress operations.ProgressFunc) (api.OperationResult, error) {
			var out api.Collected
			out, cause = t.collect(ctx, api.Collect{}, progress)
			return api.OperationResult{Collected: &out}, cause
		}

		operation := api.Operation{ID: "scheduled-gc", Kind: "collect"}
		_, err := t.leader.Operations.Start(operation, operations.Audience{}, collect).Wait(ctx)

		if ctx.Err() == nil && cause != nil {
			return cause
		}
		return err
	})
}
