package codefetch

import (
	"context"
	"errors"
	"sync/atomic"

	"hone/api/code"
	"hone/gpuworker"
	"hone/gpuworker/adapter"
	"hone/gpuworker/program/child"
	"hone/gpuworker/program/isolation"
	"hone/internal/lists"
	"hone/loop"
)

// offer is a program under one name and version, which holds as long as its files are unchanged.
type offer struct {
	adapter.Program
	description loop.Generator
	watch       *code.Watch
	// dir is the folder of code that was sent.
	dir string
	// keepsCallFiles is that of the generator's manifest.
	keepsCallFiles bool
	// change is set by the first unit that finds other files, or by a restart.
	change atomic.Pointer[code.ChangedError]

	hasWorked   atomic.Bool
	failedUnits atomic.Int64
	lastFailure atomic.Pointer[error]
}

// maxFirstFailures is the number of failed units after which a program that has made no sample counts as broken.
const maxFirstFailures = 4

// defect returns why the offer no longer holds, or nil.
func (o *offer) defect() error {
	isBroken := !o.hasWorked.Load() && o.failedUnits.Load() >= maxFirstFailures
	switch {
	case o.hasChanged():
		return o.change.Load()
	case isBroken:
		return *o.lastFailure.Load()
	}
	return nil
}

func (o *offer) hasChanged() bool { return o.change.Load() != nil }

// withdraw precedes a restart, so that the units which it ends count as discarded, and not as failed. o may be nil.
func (o *offer) withdraw() {
	if o != nil {
		o.change.CompareAndSwap(nil, &code.ChangedError{Difference: "the generator is being restarted"})
	}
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
	ctx = child.WithCallFiles(ctx, o.keepsCallFiles)
	err := o.watch.Guard(func() error { return o.Program.Make(ctx, work, noteAndEmit) })
	if err == nil || ctx.Err() != nil {
		return err
	}

	if change, isChanged := errors.AsType[*code.ChangedError](err); isChanged {
		o.change.CompareAndSwap(nil, change)
	}
	if o.hasChanged() {
		return o.change.Load()
	}
	o.lastFailure.Store(&err)
	o.failedUnits.Add(1)
	return err
}

// prefetching is an offer that may receive units ahead of time, because its program limits its own concurrency to the
// number of slots: it is the worker's only one, shares a Room with the others, or declares its concurrency.
type prefetching struct{ *offer }

// Ahead tells the agent that the program accepts units ahead of time.
func (prefetching) Ahead() {}
