package codefetch

import (
	"context"
	"errors"
	"sync/atomic"

	"hone/api/code"
	"hone/gpuworker"
	"hone/gpuworker/adapter"
	"hone/internal/lists"
	"hone/loop"
	"hone/program/isolation"
)

// offer is a program under one name and version, which holds as long as its files are unchanged.
type offer struct {
	adapter.Program
	description loop.Generator
	watch       *code.Watch
	// dir is the folder of code that was sent.
	dir string
	// hasChanged is set by a unit that found other files.
	hasChanged atomic.Bool

	hasWorked   atomic.Bool
	failedUnits atomic.Int64
	lastFailure atomic.Pointer[error]
}

// maxFirstFailures is the number of failed units after which a program that has made no sample counts as broken.
const maxFirstFailures = 4

// defect returns why the offer no longer holds, or nil.
func (o *offer) defect() error {
	isBroken := !o.hasWorked.Load() && o.failedUnits.Load() >= maxFirstFailures
	if isBroken || o.hasChanged.Load() {
		return *o.lastFailure.Load()
	}
	return nil
}

// caveat says if sent code keeps state, which the other workers do not share.
func (o *offer) caveat() string {
	if o.dir == "" {
		return ""
	}
	f, hasState := lists.First(isolation.ChangedFiles(o.dir), func(f isolation.ChangedFile) bool { return f.IsState })
	if !hasState {
		return ""
	}
	return "the generator keeps state in " + f.Name + ". Each worker begins with your version of that file, so workers " +
		"may repeat each other's samples. Use {seed} or {lines=FILE} in place of a position."
}

// Describe returns the offered name and version.
func (o *offer) Describe() loop.Generator { return o.description }

// Make fails the unit if the files have changed.
func (o *offer) Make(ctx context.Context, work gpuworker.Work, emit func(uint64, []loop.Member) error) error {
	noteAndEmit := func(index uint64, members []loop.Member) error {
		o.hasWorked.Store(true)
		return emit(index, members)
	}
	err := o.watch.Guard(func() error { return o.Program.Make(ctx, work, noteAndEmit) })
	if err == nil || ctx.Err() != nil {
		return err
	}

	o.lastFailure.Store(&err)
	o.failedUnits.Add(1)
	if _, isChanged := errors.AsType[*code.ChangedError](err); isChanged {
		o.hasChanged.Store(true)
	}
	return err
}

// prefetching is an offer that may receive units ahead of time, because its program limits its own concurrency to the
// number of slots: it is the worker's only one, shares a Room with the others, or declares its concurrency.
type prefetching struct{ *offer }

// Ahead tells the agent that the program accepts units ahead of time.
func (prefetching) Ahead() {}
