package gpuworker

import (
	"context"
	"errors"
	"time"

	"hone/loop"
)

// job is the progress of a leased unit that the worker has not finished yet. A [task] is the request to generate it.
type job struct {
	phase     phase
	generator string
	// hasRoom is set once the unit has claimed its room on the disk.
	hasRoom bool
	// The remaining fields are set once the generator has the unit. cancel works whether or not the unit has begun.
	cancel context.CancelCauseFunc
	draft  *draft
	timer  *unitTimer
	// usage is what the generator has reported for the unit.
	usage loop.Usage
}

// phase is the state of a [job].
type phase int

const (
	waiting   phase = iota // for a slot, or a process
	postponed              // until its generator's backoff ends
	making                 // the generator works on it
	spooling               // finished, and being written to the spool
)

// errUnitReturned gives up a unit without a failure, as when it would not finish before the worker must exit, or the
// disk has no room for it yet.
var errUnitReturned = errors.New("the worker returns the unit")

// start hands a unit to its generator, or queues it for a slot. The caller holds the lock.
func (a *Agent) start(t task) {
	if a.postpone(t) {
		return
	}
	// A generator that pipelines takes units ahead of time and limits its own concurrency, so it needs no slot.
	if _, pipelined := t.generator.(Ahead); pipelined {
		a.wg.Go(func() { a.serve(t) })
	} else {
		a.tasks <- t // never blocks: the buffer can hold all busy units
	}
}

// beginOrDefer marks a unit that a slot has dequeued as being made. It reports false if the unit is postponed, or
// returned because the worker is draining.
func (a *Agent) beginOrDefer(t task) bool {
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.draining {
		a.returnUnit(t.unit)
		return false
	}
	if a.postpone(t) {
		return false
	}

	a.busy[t.unit].phase = making
	return true
}

// markTaken records that a program has accepted a unit. That may free capacity, which sendCredits reports to the hub,
// the server's end of the connection.
func (a *Agent) markTaken(u loop.Unit) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if j := a.busy[u]; j != nil && j.phase == waiting {
		j.phase = making
		a.sendCredits()
	}
}

// attachToJob records that the generator has the unit, and how to cancel it.
func (a *Agent) attachToJob(t task, d *draft, timer *unitTimer, cancel context.CancelCauseFunc) {
	a.mu.Lock()
	defer a.mu.Unlock()
	j := a.busy[t.unit]
	j.cancel = cancel
	j.draft = d
	j.timer = timer
	if a.draining && j.phase == waiting {
		cancel(errUnitReturned)
	}
	a.sendCredits()
}

// prefetchLead is how long before the end of a unit the next one is requested. An earlier request would not
// start it sooner: it would wait here while another worker could have begun it, or a more urgent unit could
// have arrived.
const prefetchLead = 2 * time.Second

// prefetchCount returns how many units to prefetch beyond the slots: one if a running unit is about to finish or its
// remaining time is unknown, otherwise none. The caller holds the lock.
func (a *Agent) prefetchCount() int {
	soonestEnd := a.lastUnitTime
	running := false
	for u, j := range a.busy {
		if j.phase != making || j.draft == nil || a.isDown(j) {
			continue
		}
		if isConcurrent(a.generators[j.generator]) {
			return 1 // a generator with its own concurrency can accept the next unit long before this one ends
		}

		needed := j.remaining(u.Count, a.paces.Latest(j.generator))
		if !running || needed < soonestEnd {
			soonestEnd = needed
			running = true
		}
	}

	// If it is too early to prefetch, set a timer that asks again prefetchLead before the first unit ends.
	switch {
	case soonestEnd <= prefetchLead:
		return 1
	case !running: // assume that the next unit takes as long as the last
	case a.prefetchTimer == nil:
		a.prefetchTimer = time.AfterFunc(soonestEnd-prefetchLead, func() {
			a.mu.Lock()
			defer a.mu.Unlock()
			a.sendCredits()
		})
	default:
		a.prefetchTimer.Reset(soonestEnd - prefetchLead)
	}
	return 0
}

// freeCapacity returns how many more units the worker can accept. The caller holds the lock.
func (a *Agent) freeCapacity() int {
	// Count the jobs by phase, except those that wait for a failed generator: they must not block other generators.
	var count [spooling + 1]int
	unitsThatFit := a.unitsThatFit()
	for _, j := range a.busy {
		if !j.hasRoom && j.phase != postponed {
			unitsThatFit--
		}
		if j.phase == spooling || !a.isDown(j) {
			count[j.phase]++
		}
	}

	if a.hasBackpressure(count[spooling]) {
		return 0
	}

	// There is room for one unit per slot, plus the prefetch. Units that a program has pipelined beyond the slots do
	// not use any. The capacity of tasks is the limit at which accept rejects a lease.
	occupied := count[waiting] + min(count[making], a.o.Slots)
	return min(a.o.Slots+a.prefetchCount()-occupied, cap(a.tasks)-len(a.busy), unitsThatFit)
}

// hasBackpressure reports whether the disk or the server is slower than the generators. beingSpooled is the number of
// jobs in the phase spooling. The caller holds the lock.
func (a *Agent) hasBackpressure(beingSpooled int) bool {
	tooManyUploads := beingSpooled+a.uploading >= maxUploads+a.o.Slots
	spoolIsFull := beingSpooled+len(a.spooled) >= a.o.MaxHeld
	return tooManyUploads || spoolIsFull
}

// isConcurrent reports whether a generator overlaps its units.
func isConcurrent(g Generator) bool {
	declarer, ok := g.(interface{ Concurrency() int })
	return ok && declarer.Concurrency() > 0
}
