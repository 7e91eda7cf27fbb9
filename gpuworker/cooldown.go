package gpuworker

import (
	"errors"
	"time"

	"hone/internal/wait"
	"hone/loop"
)

// cooldown is a generator's backoff after a failed unit. Without it, a generator that fails fast would take
// work from healthy workers. Meanwhile the worker's slots and credits go to its other generators. The agent's
// lock guards it.
type cooldown struct {
	// pause grows until a unit succeeds.
	pause wait.Backoff
	// until is the end of the backoff; down is the time until which the generator has no process.
	until, down time.Time
	// parked counts the generator's units that wait for the backoff to end.
	parked int
}

// fails returns a unit that could not be made, and starts its generator's backoff.
func (a *Agent) fails(u loop.Unit, g Generator, err error) {
	if a.life.Err() != nil {
		return
	}
	var down time.Time
	if restarts, ok := g.(interface{ DownUntil() time.Time }); ok {
		down = restarts.DownUntil()
	}
	a.mu.Lock()
	if errors.Is(err, errLeft) {
		a.leave(u)
		a.mu.Unlock()
		return
	}
	r := a.cooldowns[g.Describe().Name]
	if now := time.Now(); now.After(r.until) { // units that fail together count once
		r.until = now.Add(r.pause.Next())
	}
	if r.down = down; down.After(r.until) {
		r.until = down
	}
	a.mu.Unlock()
	a.giveBack(u, err)
}

// down reports whether a unit's generator has accepted it but has no process to make it. The caller holds the
// lock.
func (a *Agent) down(j *job) bool {
	r := a.cooldowns[j.generator]
	return r != nil && j.draft != nil && time.Now().Before(r.down)
}

// postpone reports whether a unit's generator is in backoff, and if so schedules the unit for later. Up to one
// unit per slot is parked, and uses no capacity. Any further unit keeps its capacity briefly and is then
// returned for another worker to make. The caller holds the lock.
func (a *Agent) postpone(t task) bool {
	j := a.busy[t.unit]
	r := a.cooldowns[j.generator]
	left := time.Until(r.until)
	if left <= 0 {
		return false
	}
	if r.parked < a.o.Slots {
		r.parked++
		j.phase = postponed
		a.ask()
	} else {
		left = min(left, a.o.MinBackoff)
	}
	a.wg.Go(func() {
		wait.Sleep(a.stop, left)
		a.mu.Lock()
		defer a.mu.Unlock()
		if j.phase == postponed {
			r.parked--
			j.phase = waiting
		}
		switch {
		case a.stop.Err() != nil:
			a.leave(t.unit)
		case r.parked == a.o.Slots && time.Now().Before(r.until):
			a.leave(t.unit)
			a.ask()
		default:
			a.start(t)
		}
	})
	return true
}
