package gpuworker

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"hone/gpuworker/program/decline"
	"hone/loop"
	"hone/loop/sample"
)

// This file takes a leased unit through its generator: runSlot → serve → makeUnit → generate → callGenerator. The
// finished unit then goes to spoolAndDeliver, in the background.
//
// A draft is the unit's bundle while it is being written. A meter counts what this process has spent on a campaign, for
// finished and failed units alike, and a pace is a generator's measured throughput.

// task is a unit that waits for a slot.
type task struct {
	unit      loop.Unit
	link      *link  // that delivered the lease
	cluster   string // the ID of the cluster that granted the lease
	generator Generator
	expander  *expander // derives the samples' scenarios and seeds from the round's definition
}

// hangTimeout is how long a generator has to return after its context is done, before the call is abandoned.
// The worker exits when more than maxAbandoned calls, plus one per slot, are abandoned.
const (
	hangTimeout  = time.Second
	maxAbandoned = 8
)

// runSlot makes queued units one at a time.
func (a *Agent) runSlot() {
	for {
		select {
		case <-a.runCtx.Done():
			return
		case t := <-a.tasks:
			if a.beginOrDefer(t) {
				a.serve(t)
			}
		}
	}
}

// serve makes a unit, and returns when the next one may begin. Spooling and delivery run in the background, so
// that no generator waits for the disk or the server.
func (a *Agent) serve(t task) {
	timer := &unitTimer{began: time.Now(), onChange: a.lockAndAccountTime}
	d, err := a.makeUnit(t, timer)
	if err != nil {
		a.mu.Lock()
		a.addToMeter(t)
		a.sendMeters()
		a.mu.Unlock()

		if d != nil {
			a.deliverFinished(t, d, timer)
			d.discard()
		}
		if cause, ok := errors.AsType[invalidUnitsError](err); ok {
			a.withdrawInvalid(t.unit, cause)
			err = errUnitReturned
		} else if isGeneratorFailure(err) {
			t.expander.health.unitFailed()
		}
		a.failUnit(t.unit, t.generator, err)
		return
	}

	elapsed, loading := timer.end()
	generator := t.generator.Describe()
	a.mu.Lock()
	a.busy[t.unit].phase = spooling
	a.accountTime()
	if !isConcurrent(t.generator) { // whose units overlap
		a.clock.encoding += (time.Since(timer.startTime()) - elapsed).Seconds()
	}
	a.lastUnitTime = elapsed
	a.paces.Add(generator.Name, t.expander.paceSettings(t.unit),
		t.unit.Count, elapsed.Milliseconds(), loading.Milliseconds())
	a.cooldowns[generator.Name].backoff.Reset()
	meterTotal := a.addToMeter(t)
	a.mu.Unlock()

	delivery := loop.Delivery{
		Worker:    a.o.Name,
		Unit:      t.unit,
		Generator: generator,
		Cluster:   t.cluster,
		Millis:    elapsed.Milliseconds(),
		Loading:   loading.Milliseconds(),
		Meter:     meterTotal,
	}
	a.wg.Go(func() { a.spoolAndDeliver(t.generator, d, delivery) })
}

// makeUnit has the generator make a unit. After an error, the draft has what was finished, or is nil.
func (a *Agent) makeUnit(t task, timer *unitTimer) (*draft, error) {
	if err := a.claimRoom(t.unit); err != nil {
		return nil, err
	}

	d, err := a.spool.draft(t.unit)
	if err != nil {
		return nil, fmt.Errorf("draft: %w", err)
	}
	defer a.learnSize(d)

	return d, a.generate(t, d, timer)
}

// spoolAndDeliver writes a finished unit to the spool, and delivers it.
func (a *Agent) spoolAndDeliver(g Generator, d *draft, delivery loop.Delivery) {
	spooled, err := a.spool.put(d, delivery)
	d.discard() // a successful put has moved the files away
	if err != nil {
		a.failUnit(d.unit, g, fmt.Errorf("keep: %w", err))
		return
	}

	a.mu.Lock()
	delete(a.busy, d.unit)
	a.spooled[d.unit] = spooled
	a.broadcast()

	// The unit no longer occupies a slot, so ask for another. A bundle that needs staging is counted as an upload
	// first, because pending uploads limit the capacity.
	switch {
	case a.link == nil: // not connected
	case spooled.size <= int64(a.link.maxInline):
		a.sendCreditsWith((*socket).postLazily) // the delivery follows at once
	default:
		spooled.countedAsUploading = true // until setUploading undoes both, after the upload
		a.uploading++
		a.sendCredits()
	}
	a.mu.Unlock()
	a.deliver(spooled)
}

// generate runs the generator, and handles its errors, panics and hangs.
func (a *Agent) generate(t task, d *draft, timer *unitTimer) error {
	ctx, cancel := context.WithCancelCause(a.runCtx)
	defer cancel(nil)

	timer.setTimeout(a.o.UnitTimeout, func() { cancel(fmt.Errorf("the generator took more than %v", a.o.UnitTimeout)) })
	defer timer.end()

	// A pipelined generator gets the unit before it can start on it. The timeout resumes when it begins.
	if _, pipelined := t.generator.(Ahead); pipelined {
		timer.suspend()
	}

	a.attachToJob(t, d, timer, cancel)

	// The generator runs on its own goroutine, so that a call that hangs can be abandoned.
	done := make(chan error, 1)
	go func() { done <- a.callGenerator(ctx, t, d, timer) }()

	select {
	case err := <-done:
		d.wasInterrupted = isInterruption(ctx, err)
		switch {
		case err == nil:
			return d.complete()
		case errors.Is(context.Cause(ctx), errUnitReturned):
			return errUnitReturned
		}
		return err
	case <-ctx.Done():
	}

	d.close(context.Cause(ctx)) // reject samples emitted from now on
	select {
	case err := <-done: // the context's cause says why the call ended
		d.wasInterrupted = isInterruption(ctx, err)
	case <-time.After(hangTimeout):
		a.abandon(done)
	}
	return context.Cause(ctx)
}

// abandon gives up on a hung generator call, and counts it until it returns.
func (a *Agent) abandon(done chan error) {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.abandoned++
	if a.abandoned > a.o.Slots+maxAbandoned {
		a.endRun(fmt.Errorf("%d calls of generators hang: restart the worker", a.abandoned))
	}

	go func() {
		<-done //nolint:errcheck // the unit has failed already
		a.mu.Lock()
		a.abandoned--
		a.mu.Unlock()
	}()
}

// unitTimer measures a unit's working time and load time, and enforces its timeout. Its methods are called in this
// order:
//
//	setTimeout  before the generator gets the unit
//	suspend     for an [Ahead] generator, which gets the unit before it can start on it
//	begin       if the generator says that it starts now
//	renew       after each sample, and whenever the generator is rate limited
//	report      if the generator measures its own working time
//	end         when the generator has returned or was abandoned; further calls give the same times
type unitTimer struct {
	mu       sync.Mutex // an abandoned generator may still call in
	began    time.Time
	ended    bool
	elapsed  time.Duration // the final working time, once ended; never 0
	reported time.Duration // the working time according to the generator, if any; overrides the measured one
	loading  time.Duration
	timeout  time.Duration
	timer    *time.Timer
	// isSuspended is set from suspend until begin. Both then call onChange, without the lock.
	isSuspended atomic.Bool
	onChange    func()
}

// report records the working time that the generator reports. Zero is stored as 1 ns, to differ from no report.
func (s *unitTimer) report(worked time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reported = max(1, worked)
}

// setTimeout sets the timeout, and the function to call when it expires.
func (s *unitTimer) setTimeout(timeout time.Duration, onTimeout func()) {
	s.timeout = timeout
	s.timer = time.AfterFunc(timeout, onTimeout)
}

// suspend stops the timeout while the unit is queued; begin restarts it.
func (s *unitTimer) suspend() {
	s.timer.Stop()
	s.isSuspended.Store(true)
	s.onChange()
}

// begin restarts the unit's clock and timeout, and adds to its load time.
func (s *unitTimer) begin(loading time.Duration) {
	s.isSuspended.Store(false)
	s.onChange()

	s.mu.Lock()
	defer s.mu.Unlock()
	s.began = time.Now()
	s.loading += max(0, loading)
	if !s.ended {
		s.timer.Reset(s.timeout)
	}
}

// renew restarts the timeout of a unit in progress.
func (s *unitTimer) renew() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended {
		s.timer.Reset(s.timeout)
	}
}

// startTime returns when the unit began.
func (s *unitTimer) startTime() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.began
}

// end stops the timer on its first call, and returns the unit's working time and load time.
func (s *unitTimer) end() (elapsed, loading time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended {
		s.ended = true
		s.elapsed = max(1, time.Since(s.began))
		if s.reported > 0 {
			s.elapsed = s.reported
		}
		s.timer.Stop()
	}
	return s.elapsed, s.loading
}

// callGenerator expands a unit, connects the callbacks of its [Work] and calls the generator. A panic becomes an error.
func (a *Agent) callGenerator(ctx context.Context, t task, d *draft, timer *unitTimer) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the generator panicked: %v\n%s", p, debug.Stack())
		}
	}()

	work, err := t.expander.work(t.unit)
	if err != nil {
		return err
	}

	d.setBlock(work.Block)
	a.awaitEarlierVerdict(ctx, t.unit)

	work.onBegin = timer.begin
	work.onPause = timer.suspend
	work.onWorkTime = timer.report
	work.onAccepted = func() { a.markTaken(t.unit) }
	work.onUsage = func(used loop.Usage) { a.addUsage(t.unit, timer, used) }
	work.onRateLimited = func(reason string) {
		timer.renew()
		a.reportRateLimited(t.unit, reason)
	}

	work.onUnframed = func(obstacle string) {
		t.expander.warnUnframed.Do(func() {
			a.o.Logger.Warn("the camera ignores framing factors that would make labels false",
				"campaign", t.unit.Campaign, "round", t.unit.Round, "reason", obstacle)
		})
	}

	health := &t.expander.health
	work.onFail = func(index uint64, err error) error {
		timer.renew()
		if sample.IsTooLarge(err) {
			if health.sampleTooLarge() {
				return d.abort(err) // the leader pauses the campaign
			}
			return d.skip(index, err)
		}

		isRetry := t.unit.Attempt > 0
		generatorWorks := decline.Is(err) || health.sampleFailed(isRetry)
		return d.fail(index, err, generatorWorks)
	}
	emit := func(index uint64, members []loop.Member) error {
		if size := sample.StoredSize(members); size > sample.MaxSampleBytes {
			return work.onFail(index, sample.TooLargeError(int64(size)))
		}
		timer.renew()
		health.sampleMade()
		return d.emit(index, members)
	}
	work.reuse = func(part *Work) ([]Sample, error) {
		return a.reuse(ctx, t, part, func(index uint64, members []loop.Member) error {
			health.sampleMade() // the generator may get only those samples on which it has failed before
			return d.emit(index, members)
		})
	}

	// The unit is made in parts if its samples have assets, or may differ in their settings.
	rules := t.expander.definition.SettingsFor
	if work.Space.Assets != nil {
		return a.makeWithAssets(ctx, t, bySettings(&work, rules), d, timer, emit)
	}
	if len(rules) > 0 {
		return makeParts(ctx, t.generator, bySettings(&work, rules), nil, timer, emit)
	}
	return makeWork(ctx, t.generator, work, emit)
}
