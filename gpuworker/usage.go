package gpuworker

import (
	"time"

	"hone/gpuworker/wire"
	"hone/loop"
)

// used adds to a unit's usage. spent identifies the attempt, because an abandoned generator may still call in.
func (a *Agent) used(u loop.Unit, spent *unitTimer, used loop.Usage) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if j := a.busy[u]; j != nil && j.spent == spent && used.Validate() == nil {
		j.usage = j.usage.Plus(used)
	}
}

// usageOf returns the usage of a unit in progress. The caller holds the lock.
func (a *Agent) usageOf(u loop.Unit) loop.Usage {
	if j := a.busy[u]; j != nil {
		return j.usage
	}
	return nil
}

// tellWaitingEvery limits the reports to the hub. One renews all leases of the worker.
const tellWaitingEvery = time.Second

// rateLimited tells the hub that a unit's generator waits for an outside service.
func (a *Agent) rateLimited(u loop.Unit, reason string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if l := a.link; l != nil && l.waiting && time.Since(a.toldWaiting) >= tellWaitingEvery {
		a.toldWaiting = time.Now()
		l.socket.post(wire.Frame{Waiting: &wire.Answer{Unit: u.ID(), Problem: wire.Clip(reason)}})
	}
}
