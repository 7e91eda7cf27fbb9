package gpuworker

import (
	"errors"
	"time"

	"hone/internal/fulldisk"
	"hone/internal/wait"
	"hone/loop"
)

// cooldown is a generator's backoff after a failed unit. Without it, a generator that fails fast would take
// work from healthy workers. Meanwhile the worker's slots and credits go to its other generators. The agent's
// lock guards it.
type cooldown struct {
	// backoff grows until a unit succeeds.
	backoff wait.Backoff
	// until is the end of the backoff; downUntil is the time until which the generator has no process.
	until, downUntil time.Time
	// parked counts the generator's units that wait for the backoff to end.
	parked int
}

// isGeneratorFailure reports whether the error of a unit is a sign of a broken generator. A full disk is none (C19).
func isGeneratorFailure(err error) bool {
	return !errors.Is(err, errUnitReturned) && !fulldisk.IsNamedIn(err.Error())
}

// failUnit returns a unit that could not be made, and starts its generator's backoff if that is at fault.
func (a *Agent) failUnit(u loop.Unit, g Generator, err error) {
	if a.runCtx.Err() != nil { // the agent has abandoned its work
		return
	}

	var downUntil time.Time
	if restarter, ok := g.(interface{ DownUntil() time.Time }); ok {
		downUntil = restarter.DownUntil()
	}

	a.mu.Lock()
	if errors.Is(err, errUnitReturned) {
		a.returnUnit(u)
		a.mu.Unlock()
		return
	}

	state := a.cooldowns[g.Describe().Name]
	now := time.Now()
	if isGeneratorFailure(err) && now.After(state.until) { // units that fail together count once
		state.until = now.Add(state.backoff.Next())
	}
	state.downUntil = downUntil
	if downUntil.After(state.until) {
		state.until = downUntil
	}
	a.mu.Unlock()
	a.reportFailed(u, err)
}

// isDown reports whether a unit's generator has accepted it but has no process to make it. The caller holds the
// lock.
func (a *Agent) isDown(j *job) bool {
	state := a.cooldowns[j.generator]
	// A job has a draft from the moment that its generator gets it.
	return state != nil && j.draft != nil && time.Now().Before(state.downUntil)
}

// postpone reports whether a unit's generator is in backoff, and if so schedules the unit for later. Up to one
// unit per slot is parked (its phase is postponed), and uses no capacity, so the worker can ask for other work. Any
// further unit keeps its capacity briefly and is then returned for another worker to make. The caller holds the lock.
func (a *Agent) postpone(t task) bool {
	j := a.busy[t.unit]
	state := a.cooldowns[j.generator]
	delay := time.Until(state.until)
	if delay <= 0 {
		return false
	}

	if state.parked < a.o.Slots {
		state.parked++
		j.phase = postponed
		a.sendCredits()
	} else {
		delay = min(delay, a.o.MinBackoff)
	}

	a.wg.Go(func() {
		wait.Sleep(a.stopCtx, delay)
		a.mu.Lock()
		defer a.mu.Unlock()

		if j.phase == postponed {
			state.parked--
			j.phase = waiting
		}

		// After the wait, return the unit if the worker is stopping, or if the backoff continues and there is no room
		// to park it. Otherwise try again.
		switch {
		case a.stopCtx.Err() != nil:
			a.returnUnit(t.unit)
		case state.parked == a.o.Slots && time.Now().Before(state.until):
			a.returnUnit(t.unit)
			a.sendCredits()
		default:
			a.start(t)
		}
	})

	return true
}
