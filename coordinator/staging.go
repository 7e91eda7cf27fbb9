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
	"hone/internal/invalid"
	"hone/internal/wait"
	"hone/loop"
)

// Uploads is the lake's interface for bundles that workers upload directly (C19). A bundle is one object with all the
// samples of a unit. Package lake implements it.
type Uploads interface {
	// UploadTarget authorises the upload of one bundle.
	UploadTarget(ctx context.Context, worker, unitID string, size int64) (loop.UploadTarget, error)
	// Uploaded lists, by worker, the uploads that [Staging] does not list: those in a bucket.
	Uploaded(ctx context.Context) (map[string][]loop.Unit, error)
	// SweepUploaded removes such an upload. Removing a missing one succeeds.
	SweepUploaded(ctx context.Context, worker, unitID string) error
}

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

// stagedUnit is a unit's staging area or, if uploaded is set, its bundle in a bucket.
type stagedUnit struct {
	worker   string
	unit     loop.Unit
	uploaded bool
}

// removeStaged deletes staged bytes.
func (t *term) removeStaged(ctx context.Context, s stagedUnit) error {
	if s.uploaded {
		return t.options.Uploads.SweepUploaded(ctx, s.worker, s.unit.ID())
	}
	return t.options.Staging.Sweep(ctx, s.worker, s.unit.ID())
}

// sweepUnit is removeStaged for callers that leave a failure to the periodic sweep.
func (t *term) sweepUnit(ctx context.Context, s stagedUnit) {
	if err := t.removeStaged(ctx, s); err != nil && ctx.Err() == nil {
		t.log.Warn("cannot sweep staging", "worker", s.worker, "unit", s.unit.ID(), "error", err)
	}
}

// sweep removes a unit's staged bytes after its last verdict (C9).
func (t *term) sweep(ctx context.Context, d *delivery) {
	if d.Bytes != nil { // inline bytes were never staged
		return
	}
	t.sweepUnit(ctx, stagedUnit{worker: d.Worker, unit: d.Unit})
	if d.Direct && t.options.Uploads != nil {
		t.sweepUnit(ctx, stagedUnit{worker: d.Worker, unit: d.Unit, uploaded: true})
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
		t.sweepUnit(ctx, stagedUnit{worker: w.Name, unit: u})
	}
}

// The first sweep of a term follows soon after its start, so that frequent failovers cannot postpone it for ever.
const (
	firstSweep    = time.Minute
	sweepInterval = 10 * time.Minute
)

// sweepPeriodically removes staged bytes for which no delivery will come: those of dead workers, those that a previous
// leader committed but did not sweep, and uploads that arrived after their sweep.
func (t *term) sweepPeriodically(ctx context.Context) error {
	timer := time.NewTimer(firstSweep)
	defer timer.Stop()

	for wait.For(ctx, timer.C) {
		staged, err := t.listStaged(ctx)
		if err == nil {
			_, _, err = t.sweepSettled(ctx, staged, false /* partly */, false /* dryRun */)
		}

		if err != nil && ctx.Err() == nil {
			t.log.Warn("cannot sweep staging", "error", err)
		}
		timer.Reset(sweepInterval)
	}
	return context.Cause(ctx)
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
		staged, _ := t.listStaged(ctx) // the bucket may be absent; the next rejected upload retries
		for _, s := range staged {
			if !s.uploaded && t.isAbandoned(ctx, s) {
				t.sweepUnit(ctx, s)
			}
		}
		wait.Sleep(ctx, fullSweepInterval)
	}
	return context.Cause(ctx)
}

// isAbandoned reports whether neither a worker nor the gates need a staged unit. A worker that returns stages its units
// again (C9).
func (t *term) isAbandoned(ctx context.Context, s stagedUnit) bool {
	isAwaited := false
	t.withLeader(func(l *leader.Leader, _ *state.State, _ time.Time) { isAwaited = l.Awaits(s.worker, s.unit) })
	isThisUnit := func(d loop.Delivery) bool { return d.Worker == s.worker && d.Unit == s.unit }
	if isAwaited || slices.ContainsFunc(t.inbox.deliveries(), isThisUnit) {
		return false
	}

	stagedAt, err := t.options.Collection.StagedAt(ctx, s.worker, s.unit.ID())
	return err == nil && time.Since(stagedAt) >= abandonedAfter
}

// listStaged lists the staged units of all workers, except those of imports, which belong to no round.
//
// It commits a barrier after the listing, so that the state includes every listed attempt when it returns (C9). A
// deposed leader gets an error instead: its state might not know an attempt, and it would sweep that attempt's bytes.
// If only the listing of a bucket fails, the other units are returned with the error.
func (t *term) listStaged(ctx context.Context) (staged []stagedUnit, err error) {
	workers, err := t.options.Collection.StagingWorkers(ctx)
	if err != nil {
		return nil, err
	}

	for _, worker := range workers {
		if worker == api.ImportWorker {
			continue
		}
		units, err := t.options.Staging.StagedUnits(ctx, worker)
		if err != nil {
			return nil, err
		}
		for _, u := range units {
			staged = append(staged, stagedUnit{worker: worker, unit: u})
		}
	}

	var uploaded map[string][]loop.Unit
	if t.options.Uploads != nil {
		uploaded, err = t.options.Uploads.Uploaded(ctx)
	}
	for worker, units := range uploaded {
		for _, u := range units {
			staged = append(staged, stagedUnit{worker: worker, unit: u, uploaded: true})
		}
	}

	if len(staged) > 0 {
		if err := t.node.Barrier(); err != nil {
			return nil, err
		}
	}
	return staged, err
}

// sweepSettled removes the staged units that have no open index or, if partly is set, at least one settled index. It
// returns the numbers of removed and kept units.
func (t *term) sweepSettled(
	ctx context.Context, staged []stagedUnit, partly, dryRun bool,
) (swept, kept int64, err error) {
	for _, s := range staged {
		_, status := t.unitStatus(s.unit)

		// Fresh counts the open indices. A unit of an unknown round has none and is swept, as it is never accepted.
		if status.Fresh == s.unit.Count || (status.Fresh > 0 && !partly) {
			kept++
			continue
		}

		if !dryRun {
			if err := t.removeStaged(ctx, s); err != nil {
				return swept, kept, err
			}
		}
		swept++
	}

	return swept, kept, nil
}
