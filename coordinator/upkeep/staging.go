package upkeep

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/wait"
	"hone/loop"
)

// Staging holds the bytes that workers upload for the gates (C19). Package lake implements it.
type Staging interface {
	OpenStaged(ctx context.Context, worker, unitID, name string) (io.ReadCloser, int64, error)
	Sweep(ctx context.Context, worker, unitID string) error
	StagedUnits(ctx context.Context, worker string) ([]loop.Unit, error)
}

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

// StagedUnit is a unit's staging area or, if Uploaded is set, its bundle in a bucket.
type StagedUnit struct {
	Worker   string
	Unit     loop.Unit
	Uploaded bool
}

// RemoveStaged deletes staged bytes.
func (t *Term) RemoveStaged(ctx context.Context, s StagedUnit) error {
	if s.Uploaded {
		return t.options.Uploads.SweepUploaded(ctx, s.Worker, s.Unit.ID())
	}
	return t.options.Staging.Sweep(ctx, s.Worker, s.Unit.ID())
}

// The first sweep of a term follows soon after its start, so that frequent failovers cannot postpone it for ever.
const (
	firstSweep    = time.Minute
	sweepInterval = 10 * time.Minute
)

// sweepPeriodically removes staged bytes for which no delivery will come: those of dead workers, those that a previous
// leader committed but did not sweep, and uploads that arrived after their sweep.
func (t *Term) sweepPeriodically(ctx context.Context) error {
	timer := time.NewTimer(firstSweep)
	defer timer.Stop()

	for wait.For(ctx, timer.C) {
		staged, err := t.ListStaged(ctx)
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

// ListStaged lists the staged units of all workers, except those of imports, which belong to no round.
//
// It commits a barrier after the listing, so that the state includes every listed attempt when it returns (C9). A
// deposed leader gets an error instead: its state might not know an attempt, and it would sweep that attempt's bytes.
// If only the listing of a bucket fails, the other units are returned with the error.
func (t *Term) ListStaged(ctx context.Context) (staged []StagedUnit, err error) {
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
			staged = append(staged, StagedUnit{Worker: worker, Unit: u})
		}
	}

	var uploaded map[string][]loop.Unit
	if t.options.Uploads != nil {
		uploaded, err = t.options.Uploads.Uploaded(ctx)
	}
	for worker, units := range uploaded {
		for _, u := range units {
			staged = append(staged, StagedUnit{Worker: worker, Unit: u, Uploaded: true})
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
func (t *Term) sweepSettled(
	ctx context.Context, staged []StagedUnit, partly, dryRun bool,
) (swept, kept int64, err error) {
	for _, s := range staged {
		var status loop.Standing
		t.node.View(func(current *state.State) { status = current.ClassifyUnit(s.Unit) })

		// Fresh counts the open indices. A unit of an unknown round has none and is swept, as it is never accepted.
		if status.Fresh == s.Unit.Count || (status.Fresh > 0 && !partly) {
			kept++
			continue
		}

		if !dryRun {
			if err := t.RemoveStaged(ctx, s); err != nil {
				return swept, kept, err
			}
		}
		swept++
	}

	return swept, kept, nil
}

// importTimeout is how long an import may stage nothing before it counts as abandoned. Staged data is normally swept
// by the import request, which in this case never came.
const importTimeout = 24 * time.Hour

// sweepAbandonedImports deletes the staged data of imports that have been idle for that long, and returns the number of
// units.
func (t *Term) sweepAbandonedImports(ctx context.Context, idle time.Duration, dryRun bool) (units int64, err error) {
	resume, isPaused := t.leader.PauseImports()
	if !isPaused {
		return 0, nil // an import is running
	}
	defer resume()

	staged, err := t.options.Staging.StagedUnits(ctx, api.ImportWorker)
	if err != nil {
		return 0, err
	}

	// An import is idle only if none of its units was staged recently.
	latest := make(map[string]time.Time) // by dataset
	for _, u := range staged {
		stagedAt, err := t.options.Collection.StagedAt(ctx, api.ImportWorker, u.ID())
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return 0, err
		}
		if stagedAt.After(latest[u.Campaign]) {
			latest[u.Campaign] = stagedAt
		}
	}

	for _, u := range staged {
		if time.Since(latest[u.Campaign]) < idle {
			continue
		}
		if !dryRun {
			if err := t.options.Staging.Sweep(ctx, api.ImportWorker, u.ID()); err != nil {
				return units, err
			}
		}
		units++
	}
	return units, nil
}

// SweepCopies removes the staged data that may be a copy of an erased sample. An import's files go once they have been
// idle for a minute.
func (t *Term) SweepCopies(ctx context.Context) error { return t.sweepCopies(ctx, time.Minute) }

// sweepCopies removes staged data that may be a copy of an erased sample: the units of which some index is settled,
// and the files of imports that have been idle for that long. A worker or an importer that is alive stages them again.
// It also interrupts the judging of erased deliveries.
func (t *Term) sweepCopies(ctx context.Context, idle time.Duration) error {
	t.leader.InterruptErased()
	staged, err := t.ListStaged(ctx)
	_, _, sweepErr := t.sweepSettled(ctx, staged, true /* partly */, false /* dryRun */)
	_, importsErr := t.sweepAbandonedImports(ctx, idle, false /* dryRun */)
	return errors.Join(err, sweepErr, importsErr)
}
