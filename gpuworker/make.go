package gpuworker

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"hone/loop"
)

// task is a unit that waits for a slot.
type task struct {
	unit      loop.Unit
	link      *link // that delivered the lease
	cluster   string
	generator Generator
	expander  *expander
}

// hangTimeout is how long a generator has to return after its context is done, before the call is abandoned.
// The worker exits when more than maxAbandoned calls, plus one per slot, are abandoned.
const (
	hangTimeout  = time.Second
	maxAbandoned = 8
)

// slot makes queued units one at a time.
func (a *Agent) slot() {
	for {
		select {
		case <-a.life.Done():
			return
		case t := <-a.tasks:
			if a.begin(t) {
				a.serve(t)
			}
		}
	}
}

// serve makes a unit, and returns when the next one may begin. Spooling and delivery run in the background, so
// that no generator waits for the disk or the server.
func (a *Agent) serve(t task) {
	spent := &unitTimer{began: time.Now()}
	d, err := a.make(t, spent)
	if err != nil {
		a.mu.Lock()
		a.meter(t)
		a.tellMeters()
		a.mu.Unlock()
		t.expander.record.broke()
		a.fails(t.unit, t.generator, err)
		return
	}
	took, loading := spent.end()
	a.mu.Lock()
	a.busy[t.unit].phase, a.lasted = spooling, took
	a.paces.Add(t.generator.Describe().Name, t.expander.paceSettings(t.unit), t.unit.Count, took.Milliseconds(), loading.Milliseconds())
	a.cooldowns[t.generator.Describe().Name].pause.Reset()
	used := a.usageOf(t.unit)
	reading := a.meter(t)
	a.mu.Unlock()
	delivery := loop.Delivery{Worker: a.o.Name, Unit: t.unit, Generator: t.generator.Describe(), Cluster: t.cluster,
		Millis: took.Milliseconds(), Loading: loading.Milliseconds(), Usage: used, Meter: reading}
	a.wg.Go(func() { a.keep(d, delivery) })
}

// make has the generator make a unit.
func (a *Agent) make(t task, spent *unitTimer) (*draft, error) {
	d, err := a.spool.draft(t.unit)
	if err != nil {
		return nil, err
	}
	if err := a.generate(t, d, spent); err != nil {
		d.discard()
		return nil, err
	}
	return d, nil
}

// keep writes a finished unit to the spool, and delivers it.
func (a *Agent) keep(d *draft, delivery loop.Delivery) {
	h, err := a.spool.put(d, delivery)
	d.discard()
	if err != nil {
		a.fails(d.unit, a.generators[delivery.Generator.Name], err)
		return
	}
	a.mu.Lock()
	delete(a.busy, d.unit)
	a.held[d.unit] = h
	a.changed()
	switch {
	case a.link == nil:
	case h.size <= int64(a.link.small):
		a.askBy((*socket).postLazily) // the delivery follows at once
	default:
		h.queued = true
		a.uploading++
		a.ask()
	}
	a.mu.Unlock()
	a.deliver(h)
}

// generate runs the generator, and handles its errors, panics and hangs.
func (a *Agent) generate(t task, d *draft, spent *unitTimer) error {
	ctx, cancel := context.WithCancelCause(a.life)
	defer cancel(nil)
	spent.limit(a.o.UnitTimeout, func() { cancel(fmt.Errorf("the generator took more than %v", a.o.UnitTimeout)) })
	defer spent.end()
	if _, ahead := t.generator.(Ahead); ahead {
		spent.suspend()
	}
	a.attempt(t, d, spent, cancel)
	done := make(chan error, 1)
	go func() { done <- a.guarded(ctx, t, d, spent) }()
	select {
	case err := <-done:
		switch {
		case err == nil:
			return d.complete()
		case errors.Is(context.Cause(ctx), errLeft):
			return errLeft
		}
		return err
	case <-ctx.Done():
	}
	d.close(context.Cause(ctx)) // reject samples emitted from now on
	select {
	case <-done:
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
		a.fail(fmt.Errorf("%d calls of generators hang: restart the worker", a.abandoned))
	}
	go func() {
		<-done
		a.mu.Lock()
		a.abandoned--
		a.mu.Unlock()
	}()
}

// unitTimer measures a unit's working time and load time, and enforces its timeout.
type unitTimer struct {
	mu      sync.Mutex // an abandoned generator may still call in
	began   time.Time
	took    time.Duration
	told    time.Duration
	loading time.Duration
	most    time.Duration
	timer   *time.Timer
}

// tell records the working time that the generator reports. Zero is a valid report too.
func (s *unitTimer) tell(worked time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.told = max(1, worked)
}

// limit sets the timeout, and the function to call when it expires.
func (s *unitTimer) limit(most time.Duration, over func()) {
	s.most, s.timer = most, time.AfterFunc(most, over)
}

// suspend stops the timeout while the unit is queued; begin restarts it.
func (s *unitTimer) suspend() { s.timer.Stop() }

func (s *unitTimer) begin(loading time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.began = time.Now()
	s.loading += max(0, loading)
	if s.took == 0 {
		s.timer.Reset(s.most)
	}
}

// renew restarts the timeout of a unit in progress.
func (s *unitTimer) renew() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.took == 0 {
		s.timer.Reset(s.most)
	}
}

// since returns when the unit began.
func (s *unitTimer) since() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.began
}

// end stops the timer on its first call, and returns the unit's working time and load time.
func (s *unitTimer) end() (took, loading time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.took == 0 {
		s.took = max(1, time.Since(s.began))
		if s.told > 0 {
			s.took = s.told
		}
		s.timer.Stop()
	}
	return s.took, s.loading
}

func (a *Agent) guarded(ctx context.Context, t task, d *draft, spent *unitTimer) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the generator panicked: %v\n%s", p, debug.Stack())
		}
	}()
	w, err := t.expander.work(t.unit)
	if err != nil {
		return err
	}
	w.begun = spent.begin
	w.took = spent.tell
	w.taken = func() { a.taken(t.unit) }
	w.use = func(used loop.Usage) { a.used(t.unit, spent, used) }
	w.wait = func(reason string) { spent.renew(); a.rateLimited(t.unit, reason) }
	record := &t.expander.record
	w.fail = func(index uint64, cause error) error { return d.fail(index, cause, record.failed(t.unit.Attempt > 0)) }
	emit := func(index uint64, members []loop.Member) error {
		record.made()
		return d.emit(index, members)
	}
	rules := t.expander.definition.SettingsFor
	if w.Space.Assets != nil {
		return a.makeWithAssets(ctx, t, bySettings(&w, rules), d, spent, emit)
	}
	if len(rules) > 0 {
		return makeParts(ctx, t.generator, bySettings(&w, rules), nil, spent, emit)
	}
	return t.generator.Make(ctx, w, emit)
}
