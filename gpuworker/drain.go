package gpuworker

import (
	"time"

	"hone/gpuworker/wire"
	"hone/loop"
)

// deliverGrace is how long shutdown waits for verdicts on units that the server already has; they stay spooled
// anyway. If Grace is short, a fifth of it is reserved for this.
const deliverGrace = 10 * time.Second

// remaining estimates a lower bound on the time that a running unit still needs, from its progress so far or
// the pace of the previous unit; 0 if neither is known. Generators may emit samples one by one or all at the
// end.
func (j *job) remaining(samples int, pace time.Duration) time.Duration {
	began := j.spent.since()
	if made, latest := j.draft.emitted(); made > 0 {
		if own := latest.Sub(began) / time.Duration(made); pace == 0 || own < pace {
			pace = own
		}
	}
	return max(0, pace*time.Duration(samples)-time.Since(began))
}

// giveUp cancels the units that have not begun or would not finish within left, so that other workers can start
// them at once. The caller holds the lock.
func (a *Agent) giveUp(left time.Duration) {
	for u, j := range a.busy {
		switch {
		case j.leave == nil || j.phase == spooling:
		case j.phase == waiting:
			j.leave(errLeft)
		default:
			if lacks := j.remaining(u.Count, a.paces.Latest(j.generator)); left <= 0 || lacks > left {
				a.o.Logger.Info("returning a unit that would not finish in time", "unit", u.ID(), "left", left, "needs", lacks)
				j.leave(errLeft)
			}
		}
	}
}

// drain stops accepting work, and returns when no unit is left or Grace has expired.
func (a *Agent) drain() {
	a.mu.Lock()
	a.draining = true
	if a.link != nil {
		a.link.socket.post(wire.Frame{Drain: new(struct{})})
	}
	for waits := true; waits; {
		select {
		case t := <-a.tasks:
			a.leave(t.unit)
		default:
			waits = false
		}
	}
	making, waiting := len(a.busy), len(a.held)
	a.mu.Unlock()
	a.o.Logger.Info("draining", "making", making, "waiting", waiting)
	end := time.Now().Add(a.o.Grace)
	grace, look := time.NewTimer(a.o.Grace), time.NewTicker(time.Second)
	defer grace.Stop()
	defer look.Stop()
	for patient := true; ; {
		a.mu.Lock()
		a.giveUp(time.Until(end) - min(a.o.Grace/5, deliverGrace))
		made, done, news := len(a.busy)+a.uploading == 0, len(a.busy)+len(a.held) == 0, a.news
		a.mu.Unlock()
		if done {
			return
		}
		if made && patient {
			patient = false
			grace.Reset(min(time.Until(end), deliverGrace))
		}
		select {
		case <-news:
		case <-look.C:
		case <-grace.C:
			a.o.Logger.Warn("not everything was delivered in time; it is kept, and delivered at the next start")
			return
		case <-a.life.Done():
			return
		}
	}
}

// leave returns a unit that was not begun or will not be finished. Without a connection, the hub leases it
// again on its own. The caller holds the lock.
func (a *Agent) leave(u loop.Unit) {
	begun := a.busy[u] != nil && a.busy[u].phase == making
	used := a.usageOf(u)
	delete(a.busy, u)
	if a.link != nil {
		a.link.socket.post(wire.Frame{Failed: &wire.Answer{Unit: u.ID(), Begun: begun, Usage: used}})
	}
	a.changed()
}
