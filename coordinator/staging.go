package coordinator

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/coordinator/upkeep"
	"hone/internal/invalid"
	"hone/internal/wait"
	"hone/loop"
)

// UploadTarget authorises a worker to upload a unit's bundle directly into the lake.
func (c *Coordinator) UploadTarget(
	ctx context.Context, worker string, u loop.Unit, size int64,
) (loop.UploadTarget, error) {
	if c.options.Uploads == nil {
		return loop.UploadTarget{}, errors.New("the lake accepts no direct uploads")
	}
	known := false
	c.node.View(func(s *state.State) { _, known = s.Round(u.Campaign, u.Round) })
	if !known || worker == api.ImportWorker {
		return loop.UploadTarget{}, invalid.Errorf("unit", "%s is not a unit of this cluster", u.ID())
	}
	c.Brings(worker) // tells the leader that the worker is uploading, which may take long
	return c.options.Uploads.UploadTarget(ctx, worker, u.ID(), size)
}

// sweepUnit deletes staged bytes, and leaves a failure to the periodic sweep.
func (t *term) sweepUnit(ctx context.Context, s upkeep.StagedUnit) {
	if err := t.upkeep.RemoveStaged(ctx, s); err != nil && ctx.Err() == nil {
		t.log.Warn("cannot sweep staging", "worker", s.Worker, "unit", s.Unit.ID(), "error", err)
	}
}

// sweep removes a unit's staged bytes after its last verdict (C9).
func (t *term) sweep(ctx context.Context, d *delivery) {
	if d.Bytes != nil { // inline bytes were never staged
		return
	}
	t.sweepUnit(ctx, upkeep.StagedUnit{Worker: d.Worker, Unit: d.Unit})
	if d.Direct && t.options.Uploads != nil {
		t.sweepUnit(ctx, upkeep.StagedUnit{Worker: d.Worker, Unit: d.Unit, Uploaded: true})
	}
}

// maxSweeps is how many direct uploads of a batch are deleted concurrently, to hide the latency of a bucket.
const maxSweeps = 16

// acknowledge sweeps committed deliveries, and responds to their workers.
func (t *term) acknowledge(ctx context.Context, batch []*delivery, statuses []loop.Standing) {
	var group errgroup.Group
	group.SetLimit(maxSweeps)
	for i, d := range batch {
		finish := func() error {
			t.sweep(ctx, d)
			d.respond(loop.Answer{Standing: statuses[i]})
			return nil
		}
		if d.Direct {
			group.Go(finish)
		} else {
			_ = finish() // never fails
		}
	}
	_ = group.Wait() // never fails
}

// sweepLeftovers removes the staged data of settled units that the worker does not announce. The worker has had its
// final response for them, but a sweep is not durable, so a power loss may have restored the data. The bucket is left
// to the periodic sweep, because a reconnecting fleet must not wait for a request per worker (C2).
func (t *term) sweepLeftovers(ctx context.Context, w *loop.Worker) {
	staged, err := t.options.Staging.StagedUnits(ctx, w.Name)
	if err != nil {
		t.log.Warn("cannot list staged units", "worker", w.Name, "error", err)
		return
	}

	t.node.View(func(s *state.State) {
		staged = slices.DeleteFunc(staged, func(u loop.Unit) bool {
			_, known := s.Round(u.Campaign, u.Round)
			// The staged data stays if the round is unknown, the worker announces the unit, or an index is still open.
			return !known || slices.Contains(w.Holds, u) || s.ClassifyUnit(u).Fresh > 0
		})
	})

	for _, u := range staged {
		t.sweepUnit(ctx, upkeep.StagedUnit{Worker: w.Name, Unit: u})
	}
}

// abandonedAfter is the age from which a staged unit that no worker will deliver may be removed to make room.
// fullSweepInterval is the minimum time between two searches for such units.
const (
	abandonedAfter    = time.Minute
	fullSweepInterval = 15 * time.Second
)

// sweepWhenFull removes abandoned units when staging has no room (C19). Those of a preempted worker would otherwise
// stay until other workers have made them again, whose uploads need that room.
func (t *term) sweepWhenFull(ctx context.Context) error {
	for wait.For(ctx, t.stagingFull) {
		staged, _ := t.upkeep.ListStaged(ctx) // the bucket may be absent; the next rejected upload retries
		for _, s := range staged {
			if !s.Uploaded && t.isAbandoned(ctx, s) {
				t.sweepUnit(ctx, s)
			}
		}
		wait.Sleep(ctx, fullSweepInterval)
	}
	return context.Cause(ctx)
}

// isAbandoned reports whether neither a worker nor the gates need a staged unit. A worker that returns stages its units
// again (C9).
func (t *term) isAbandoned(ctx context.Context, s upkeep.StagedUnit) bool {
	isAwaited := false
	t.withLeader(func(l *leader.Leader, _ *state.State, _ time.Time) { isAwaited = l.Awaits(s.Worker, s.Unit) })
	isThisUnit := func(d loop.Delivery) bool { return d.Worker == s.Worker && d.Unit == s.Unit }
	if isAwaited || slices.ContainsFunc(t.inbox.deliveries(), isThisUnit) {
		return false
	}

	stagedAt, err := t.options.Collection.StagedAt(ctx, s.Worker, s.Unit.ID())
	return err == nil && time.Since(stagedAt) >= abandonedAfter
}
