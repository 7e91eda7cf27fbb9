package gpuworker

import (
	"time"

	"hone/gpuworker/wire"
	"hone/loop"
)

// This file shuts a worker down within the time a.o.Grace. A unit is busy from its lease until it is finished. It is
// then spooled: kept on disk until the server's verdict arrives.

// deliverGrace is how long shutdown waits for verdicts on units that the server already has; they stay spooled
// anyway. If Grace is short, a fifth of it is reserved for this.
const deliverGrace = 10 * time.Second

// remaining estimates a lower bound on the time that a running unit still needs, from its progress so far or the
// previous unit's time per sample; 0 if neither is known. Generators may emit samples one by one or all at the end.
func (j *job) remaining(samples int, perSample time.Duration) time.Duration {
	start := j.timer.startTime()
	if emitted, latest := j.draft.emitted(); emitted > 0 {
		if measured := latest.Sub(start) / time.Duration(emitted); perSample == 0 || measured < perSample {
			perSample = measured
		}
	}
	return max(0, perSample*time.Duration(samples)-time.Since(start))
}

// cancelLateUnits cancels the units that have not begun or would not finish within timeLeft, so that other workers can
// start them at once. The caller holds the lock.
func (a *Agent) cancelLateUnits(timeLeft time.Duration) {
	for u, j := range a.busy {
		switch {
		case j.cancel == nil || j.phase == spooling:
			// Nothing to cancel: the generator does not have the unit yet, or has finished it.
		case j.phase == waiting:
			j.cancel(errUnitReturned)
		default:
			if needed := j.remaining(u.Count, a.paces.Latest(j.generator)); timeLeft <= 0 || needed > timeLeft {
				a.o.Logger.Info("returning a unit that would not finish in time",
					"unit", u.ID(), "left", timeLeft, "needs", needed)
				j.cancel(errUnitReturned)
			}
		}
	}
}

// drain stops accepting work, and returns when no unit is left or Grace has expired.
func (a *Agent) drain() {
	a.mu.Lock()
	a.draining = true
	a.post(wire.Frame{Drain: new(struct{})})

	// Return the units that wait for a slot.
	for more := true; more; {
		select {
		case t := <-a.tasks:
			a.returnUnit(t.unit)
		default:
			more = false
		}
	}

	making := len(a.busy)
	waiting := len(a.spooled)
	a.mu.Unlock()

	a.o.Logger.Info("draining", "making", making, "waiting", waiting)
	deadline := time.Now().Add(a.o.Grace)
	grace := time.NewTimer(a.o.Grace)
	ticker := time.NewTicker(time.Second)
	defer grace.Stop()
	defer ticker.Stop()

	// Wait for the rest, and return units as they turn out to be too late. Once everything is made and uploaded, only
	// verdicts are outstanding, and the wait is cut to deliverGrace.
	for awaitingUploads := true; ; {
		a.mu.Lock()
		reservedForDelivery := min(a.o.Grace/5, deliverGrace)
		a.cancelLateUnits(time.Until(deadline) - reservedForDelivery)
		uploaded := len(a.busy)+a.uploading == 0
		done := len(a.busy)+len(a.spooled) == 0
		changes := a.changes // a.broadcast wakes those who wait on it
		a.mu.Unlock()

		if done {
			return
		}
		if uploaded && awaitingUploads {
			awaitingUploads = false
			grace.Reset(min(time.Until(deadline), deliverGrace))
		}

		select {
		case <-changes:
		case <-ticker.C:
		case <-grace.C:
			a.o.Logger.Warn("not everything was delivered in time; it is kept, and delivered at the next start")
			return
		case <-a.runCtx.Done():
			return
		}
	}
}

// returnUnit returns a unit that was not begun or will not be finished. Without a connection, the hub leases it
// again on its own. The caller holds the lock.
func (a *Agent) returnUnit(u loop.Unit) {
	used := a.usageOf(u)
	delete(a.busy, u)
	a.post(wire.Frame{Failed: &wire.UnitStatus{Unit: u.ID(), Usage: used}})
	a.broadcast()
}
