package gpuworker

import (
	"context"
	"errors"
	"time"

	"hone/loop"
)

// Generator makes samples. One value serves all slots of a worker, so Make is called concurrently.
//
// A generator may also have these methods:
//
//   - Outputs() []string names the members of every sample, so that no campaign requests samples that a gate would
//     reject for a missing member.
//   - Need() [loop.Need] declares what the generator needs to run at full speed.
//   - Settings() [loop.Choices] declares the settings that campaigns may set.
//   - DownUntil() [time.Time] reports, after a failure, until when the generator cannot begin a unit; the worker does
//     not wait for it meanwhile.
//   - Concurrency() int, if positive, says that an [Ahead] generator overlaps units, so the next is always prefetched.
//   - Judged(unit string, rejected, rejectedAtEnd int) is told of the verdicts on each unit.
type Generator interface {
	// Describe names the generator and its version; it is constant.
	Describe() loop.Generator
	// Make makes every sample of the work and emits each exactly once, in any
	// order and from any goroutine. Members are only read until emit returns. For a
	// sample that it cannot make it calls [Work.Fail] instead, and goes on.
	//
	// An error from emit is final: the unit has failed, and Make should return.
	// Make returns soon after ctx ends. A panic, an error, a sample too few, a
	// wrong index or one sample too large fails the whole unit, which is then
	// leased again; it never harms the worker. The finished samples are kept
	// only after ctx's error, or one that has a method Interrupted().
	Make(ctx context.Context, work Work, emit func(index uint64, members []loop.Member) error) error
}

// Ahead is a generator that pipelines units: it receives each unit as soon as the worker has it, before the
// previous one ends. The generator itself must limit its concurrency to the worker's slots. It calls
// [Work.Take], and then [Work.Begin] when it starts the unit. If the context is done first, Make returns an
// error without starting.
type Ahead interface {
	Generator
	Ahead()
}

// Work is a unit with everything that is needed to make it.
type Work struct {
	Unit  loop.Unit
	Space *loop.Space // shared; not to be changed
	// Seed is the campaign's seed, for randomness that the whole campaign shares. Randomness within a sample comes
	// from the sample's own seed.
	Seed uint64
	// Settings are the campaign's values for the settings that the generator declares.
	Settings loop.Settings
	// Block is the size of the campaign's blocks: samples whose indices have the same quotient by it share a scenario,
	// apart from the camera's factors. 0 counts as 1.
	Block int
	// Offset plus a training sample's index is its position in the campaign, for a generator that works through a list.
	Offset uint64
	// Samples are the unit's samples in the order of their indices. If their settings differ, Make is called once for
	// each group of samples with equal settings, and likewise if their assets do not fit on the disk together. Samples
	// with a withdrawn asset are left out, and so are those that are reused from another campaign.
	Samples []Sample

	// The agent's callbacks behind Begin, Pause, Take, Took, Fail, Use and Wait. Each may be nil.
	onBegin       func(loading time.Duration)
	onPause       func()
	onAccepted    func()
	onWorkTime    func(time.Duration)
	onFail        func(index uint64, cause error) error
	onUsage       func(loop.Usage)
	onRateLimited func(reason string)
	// onUnframed is told why the camera could not change a sample's geometry.
	onUnframed func(obstacle string)
	// reuse, if set, emits the samples that the lake has, and returns the others.
	reuse func(*Work) (rest []Sample, _ error)
}

// Use adds to the unit's usage of an outside service, such as tokens. It counts even if the unit fails. The usage must
// be valid.
func (w *Work) Use(used loop.Usage) {
	if w.onUsage != nil {
		w.onUsage(used)
	}
}

// Wait reports that the generator waits for an outside service that limits its rate. That restarts the unit's timeout
// and renews its lease. A generator repeats the call every ten seconds or sooner while it waits. An empty reason says
// only that the generator is making progress.
func (w *Work) Wait(reason string) {
	if w.onRateLimited != nil {
		w.onRateLimited(reason)
	}
}

// Fail says that one sample cannot be made, in place of emitting it. That costs the sample an
// attempt, as a gate's rejection does (C4), and the rest of the unit counts. An error from Fail is
// final, like one from emit: for example, every sample has failed and the generator seems broken.
func (w *Work) Fail(index uint64, cause error) error {
	if cause == nil {
		cause = errors.New(noReason)
	}
	if w.onFail == nil {
		return cause
	}
	return w.onFail(index, cause)
}

// noReason replaces an empty error message.
const noReason = "no reason given"

// Took reports the working time for the unit, if that differs from the time since it began: an engine may batch
// samples of several units together.
func (w *Work) Took(worked time.Duration) {
	if w.onWorkTime != nil {
		w.onWorkTime(worked)
	}
}

// Take reports that the unit is no longer queued, so the worker may request another. An [Ahead] generator calls
// it once.
func (w *Work) Take() {
	if w.onAccepted != nil {
		w.onAccepted()
	}
}

// Begin restarts the unit's clock. A generator calls it after loading something or waiting for a load, so that
// this time is not charged to the unit. loading is the load time to report, and charge, separately.
func (w *Work) Begin(loading time.Duration) {
	if w.onBegin != nil {
		w.onBegin(loading)
	}
}

// Pause says that the unit waits for a process to start, until the next [Work.Begin]. The unit's timeout does not run
// meanwhile.
func (w *Work) Pause() {
	if w.onPause != nil {
		w.onPause()
	}
}

// Sample is one sample to be made.
type Sample struct {
	Name     loop.Name
	Scenario loop.Scenario
	// Seed is the sample's own (C5): everything random in it derives from this.
	Seed uint64
	// Assets holds the asset that each factor has drawn, by the factor's name. The files stay until Make returns.
	Assets map[string]loop.LocalAsset
}
