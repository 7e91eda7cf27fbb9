package fleet

import (
	"time"

	"hone/coordinator/health"

	"hone/loop"
)

// reportHealth reports a unit's result to the health tracker, as the leader does before a commit. It returns whether
// the worker is held (cordoned), in which case none of the unit's samples count.
func (sim *simulator) reportHealth(
	w *worker, u loop.Unit, generator string, samples, rejected int, elapsed time.Duration,
) (held bool) {
	if samples > 0 {
		work := health.Work{
			Worker:    w.Name,
			Generator: generator,
			Type:      w.Type,
			Samples:   samples,
			Rejected:  rejected,
			PerSample: elapsed / time.Duration(u.Count),
			Class: health.Class{
				Campaign:  u.Campaign,
				Round:     u.Round,
				Domain:    u.Domain,
				Component: u.Component,
				Retry:     u.Attempt > 0,
			},
		}
		sim.applyHealthChanges(sim.healthTracker.Observe(work, sim.now))
		sim.watch(w, generator)
	}

	return w.statuses[generator] == health.Held
}

// watch tells the scheduler to keep a worker's units small until the worker has a good record with the generator.
func (sim *simulator) watch(w *worker, generator string) {
	if watcher, ok := sim.schedule.(watcher); ok {
		watcher.SetSmallUnits(w.Name, generator, sim.healthTracker.NeedsSmallUnits(w.Name, generator))
	}
}

// applyHealthChanges applies changes of worker status to the scheduler and the statistics.
func (sim *simulator) applyHealthChanges(changes []health.Change) {
	for _, c := range changes {
		w := sim.byName[c.Worker]
		if w == nil { // the change is about many workers failing at once
			continue
		}

		previous := w.statuses[c.Generator]
		if w.statuses == nil {
			w.statuses = make(map[string]health.Status)
		}
		w.statuses[c.Generator] = c.Status
		if c.Status == health.Healthy {
			delete(w.statuses, c.Generator)
		}

		sim.schedule.SetBlocked(c.Worker, c.Generator, c.Status == health.Held)
		sim.accountUptime(w)
		w.held = c.Status == health.Held
		if w.held && previous != health.Held {
			if w.broken(sim.now) { // the simulation knows whether the hold is right
				sim.tally.HeldBroken++
			} else {
				sim.tally.HeldHealthy++
			}
		}
		sim.scheduleDispatch()
	}
}

// limitSuspect caps free, the number of units that a worker may request, so that a suspect worker has only a few units
// in flight.
func (sim *simulator) limitSuspect(w *worker, free int) int {
	for generator, status := range w.statuses {
		// MaxUnits is -1 for a healthy worker, and 0 for a held one, which the scheduler blocks anyway.
		if status.MaxUnits() > 0 && sim.healthTracker.WorseThanPeers(w.Name, generator) {
			inFlight := len(w.queue) + w.atGates
			if w.running != nil {
				inFlight++
			}
			free = min(free, max(0, status.MaxUnits()-inFlight))
		}
	}
	return free
}
