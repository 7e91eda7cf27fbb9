package coordinator

import (
	"slices"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
)

// Holds returns current and past worker holds, sorted by start time. For holds and drains by operators it has only the
// latest decision per worker.
func (c *Coordinator) Holds() (holds []loop.Hold) {
	c.node.View(func(s *state.State) {
		for _, h := range s.Holds() {
			hold := loop.Hold{
				Worker:    h.Worker,
				Generator: h.Generator,
				Gate:      h.Gate,
				Reason:    h.Reason,
				Clean:     new(timeFromMicros(h.Since)),
				At:        timeFromMicros(h.At),
			}
			if h.Until != state.Indefinitely {
				hold.Until = new(timeFromMicros(h.Until))
			}
			holds = append(holds, hold)
		}

		for _, w := range s.SteeredWorkers() {
			if w.To != state.WorkerFree {
				holds = append(holds, loop.Hold{
					Worker: w.Name,
					Author: w.Author,
					Reason: w.Reason,
					At:     timeFromMicros(w.At),
				})
			}
		}
	})
	slices.SortStableFunc(holds, func(a, b loop.Hold) int { return a.At.Compare(b.At) })
	return holds
}

// Readings returns the workers' GPU readings of this term, oldest first; none on a follower.
func (c *Coordinator) Readings() (readings []loop.Reading) {
	c.ifLeading(func(l *leader.Leader, _ *state.State, _ time.Time) { readings = l.Readings() })
	return readings
}
