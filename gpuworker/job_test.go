package gpuworker

import (
	"context"
	"testing"
	"time"

	"hone/loop"
	"hone/tests/await"
)

// engine is a program with one process, which wants its next unit early.
type engine struct {
	echo
	process chan struct{} // holds one
	waits   func(Work)    // is called when a unit has come
}

func (engine) Ahead() {}

func (e engine) Make(ctx context.Context, w Work, emit func(uint64, []loop.Member) error) error {
	e.waits(w)
	select {
	case e.process <- struct{}{}:
		defer func() { <-e.process }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	w.Take()
	w.Begin(0)
	return e.echo.Make(ctx, w, emit)
}

// A program prefetches exactly one unit. When the worker stops, the waiting unit is returned and the running one is
// finished.
func TestNextUnitIsAtHand(t *testing.T) {
	d := newDesk(units(10, 5)...)
	s := serve(t, d, "127.0.0.1:0", nil)
	came, finish := make(chan loop.Unit, 10), make(chan struct{})
	w := work(t, s.url(), func(o *AgentOptions) {
		o.Grace = time.Minute
		o.Generators = []Generator{engine{process: make(chan struct{}, 1), waits: func(w Work) { came <- w.Unit },
			echo: echo{before: func(context.Context, Work, func(uint64, []loop.Member) error) error {
				<-finish
				return nil
			}}}}
	})

	await.Receive(t, came)
	await.Receive(t, came) // though the first is not made
	stopped := make(chan error)
	go func() { stopped <- w.stop() }()
	d.wait(t, "the unit that was not begun", func() bool { return d.unmade == 1 })
	close(finish)
	if err := await.Receive(t, stopped); err != nil {
		t.Fatal(err)
	}

	d.wait(t, "the worker's end", func() bool { return len(d.left) == 1 })
	d.mu.Lock()
	defer d.mu.Unlock()

	if len(d.committed) != 5 || len(d.pending) != 9 || len(d.failed) != 0 || len(came) != 0 {
		t.Errorf("%d committed, %d pending, failed %v, %d more had come; want one unit done and nine open", len(d.committed), len(d.pending), d.failed, len(came))
	}
}

// A unit that waited at a worker while that makes a long one could be begun elsewhere: it is asked for when
// the other is about to end. Short ones are always at hand.
func TestNextUnitIsAskedForInTime(t *testing.T) {
	const each = time.Second
	for _, c := range []struct {
		samples int
		since   time.Duration // the unit was begun
		room    int
	}{{50, 10 * time.Second, 0}, {50, 49 * time.Second, 1}, {50, time.Hour, 1}, {1, 0, 1}} {
		u := loop.Unit{Campaign: "c", Round: 1, Count: c.samples}
		a := &Agent{tasks: make(chan task, 8), o: AgentOptions{Slots: 1, MaxHeld: 64}, busy: map[loop.Unit]*job{
			u: {phase: making, generator: "g", draft: newDraft(u, "", nil), timer: &unitTimer{began: time.Now().Add(-c.since)}}}}
		a.paces.Add("g", nil, 50, 50*each.Milliseconds(), 0)
		if got := a.freeCapacity(); got != c.room {
			t.Errorf("%v after the beginning of %d samples there is room for %d more units, want %d", c.since, c.samples, got, c.room)
		}
		if a.prefetchTimer != nil {
			a.prefetchTimer.Stop()
		}
	}
}

// A program may take tiny units faster than their files are collected. The worker must not request a lease that it
// would then have to report as failed.
func TestCreditsStayWithinTheQueue(t *testing.T) {
	a := &Agent{o: AgentOptions{Slots: 2, MaxHeld: 72}, tasks: make(chan task, 10), busy: map[loop.Unit]*job{}}
	for _, u := range units(100, 1) {
		if a.freeCapacity() > 0 {
			a.busy[u] = &job{phase: making}
		}
	}
	if len(a.busy) != cap(a.tasks) {
		t.Errorf("the worker requested %d units, and accepts %d", len(a.busy), cap(a.tasks))
	}
}
