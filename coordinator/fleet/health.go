package fleet

import (
	"time"

	"hone/coordinator/health"
	"hone/coordinator/schedule"
	"hone/loop"
)

// reportHealth reports a unit's result to the health tracker, as the leader does before a commit. It returns whether
// the worker is held (cordoned), in which case none of the unit's samples count.
func (p *simulator) reportHealth(
	w *worker, u loop.Unit, generator string, samples, rejected int, elapsed time.Duration,
) (held bool) {
	if samples > 0 {
		at := schedule.PlaceOf(u)
		p.applyHealthChanges(p.healthTracker.Observe(health.Work{
			Worker:    w.Name,
			Generator: generator,
			Type:      w.Type,
			Samples:   samples,
			Rejected:  rejected,
			PerSample: elapsed / time.Duration(u.Count),
			Class: health.Class{
				Campaign:  at.Campaign,
				Round:     at.Round,
				Domain:    at.Domain,
				Component: at.Component,
				Retry:     u.Attempt > 0,
			},
		}, p.now))
		p.watch(w, generator)
	}

	return w.standings[generator] == health.Held
}

// watch tells the scheduler to keep a worker's units small until the worker has a good record with the generator.
func (p *simulator) watch(w *worker, generator string) {
	if watcher, ok := p.schedule.(watcher); ok {
		watcher.SetSmallUnits(w.Name, generator, p.healthTracker.NeedsSmallUnits(w.Name, generator))
	}
}

// applyHealthChanges applies changes of worker status to the scheduler and the statistics.
func (p *simulator) applyHealthChanges(changes []health.Change) {
	for _, c := range changes {
		w := p.byName[c.Worker]
		if w == nil { // the change is about many workers failing at once
			continue
		}

		previous := w.standings[c.Generator]
		if w.standings == nil {
			w.standings = make(map[string]health.Status)
		}
		w.standings[c.Generator] = c.Status
		if c.Status == health.Healthy {
			delete(w.standings, c.Generator)
		}

		p.schedule.SetBlocked(c.Worker, c.Generator, c.Status == health.Held)
		p.accountUptime(w)
		w.held = c.Status == health.Held
		if w.held && previous != health.Held {
			if w.broken(p.now) {
				p.tally.HeldBroken++
			} else {
				p.tally.HeldHealthy++
			}
		}
		p.scheduleDispatch()
	}
}

// limitSuspect caps free, the number of units that a worker may request, so that a suspect worker has only a few units
// in flight.
func (p *simulator) limitSuspect(w *worker, free int) int {
	for generator, standing := range w.standings {
		if standing.MaxUnits() > 0 && p.healthTracker.WorseThanPeers(w.Name, generator) {
			inFlight := len(w.queue) + w.atGates
			if w.running != nil {
				inFlight++
			}
			free = min(free, max(0, standing.MaxUnits()-inFlight))
		}
	}
	return free
}
