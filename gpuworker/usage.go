package gpuworker

import (
	"time"

	"hone/gpuworker/wire"
	"hone/loop"
)

// addUsage adds to a unit's usage. timer identifies the attempt, because an abandoned generator may still call in.
func (a *Agent) addUsage(u loop.Unit, timer *unitTimer, used loop.Usage) {
	a.mu.Lock()
	defer a.mu.Unlock()
	j := a.busy[u]
	if j != nil && j.timer == timer && used.Validate() == nil {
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

// rateLimitReportInterval limits the reports to the hub. One report renews all leases of the worker.
const rateLimitReportInterval = time.Second

// reportRateLimited tells the hub that a unit's generator waits for an outside service.
func (a *Agent) reportRateLimited(u loop.Unit, reason string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	l := a.link
	if l != nil && l.welcomed && time.Since(a.lastRateLimitReport) >= rateLimitReportInterval {
		a.lastRateLimitReport = time.Now()
		l.socket.post(wire.Frame{Waiting: &wire.UnitStatus{Unit: u.ID(), Problem: wire.Clip(reason)}})
	}
}
