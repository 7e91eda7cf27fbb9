package fleet

import (
	"slices"

	"hone/coordinator/schedule"
	"hone/loop"
)

// inFlightCounter is a scheduler that reports its backlog for a component. It is offered only as much work as the
// leader would have reserved. Other schedulers are offered all work at once.
type inFlightCounter interface {
	InFlight(at schedule.Place) (inFlight, pending uint64)
	GrownUnitSize(campaign string) int
}

// reservations tracks the components that are not yet fully offered to the scheduler.
type reservations struct {
	inFlightCounter                 // nil if the scheduler is none
	components      []*component    // in arrival order
	starved         map[string]bool // generators of workers that got fewer leases than they requested
	scheduled       bool            // a call of reserve is in the event queue
}

func (r *reservations) unitSize(c *progress) uint64 {
	return uint64(max(c.UnitSize, r.GrownUnitSize(c.Name)))
}

// blockUnits returns the size of a block, in units, for a fleet with that many slots. It follows the leader's rule:
// four units per slot, and at least eight.
func blockUnits(slots int) int { return max(8, 4*slots) }

// reserve offers the scheduler another block of each component that is running low, as the leader does. A block has
// several units per worker slot. The next block is offered when less than half a block is pending, or when a worker was
// starved.
func (sim *simulator) reserve() {
	sim.reservations.scheduled = false

	slots := 0

	for _, w := range sim.workers {
		if w.online {
			slots += w.Slots
		}
	}

	// A component leaves the list once it is fully offered.
	offered := false
	unitsPerBlock := uint64(blockUnits(slots))
	sim.reservations.components = slices.DeleteFunc(sim.reservations.components, func(comp *component) bool {
		c := comp.campaign
		block := comp.quota
		if sim.reservations.inFlightCounter != nil {
			block = sim.reservations.unitSize(c) * unitsPerBlock
			_, pending := sim.reservations.InFlight(comp.at)
			if pending >= block/2 && !sim.reservations.starved[c.Generator] {
				return false
			}
		}

		n := min(block, comp.quota-comp.reserved)
		sim.schedule.Offer(schedule.Run{
			Place:     comp.at,
			First:     comp.reserved,
			Count:     n,
			Generator: c.Generator,
			UnitSize:  c.UnitSize,
			Adaptive:  c.UnitSize == loop.DefaultUnitSize,
		}, sim.now)

		comp.reserved += n
		offered = true
		return comp.reserved == comp.quota
	})

	clear(sim.reservations.starved)
	if offered {
		sim.scheduleDispatch()
	}
}

// noteLeases records the leases that a worker got for its free slots, and schedules reserve if work is running low.
func (sim *simulator) noteLeases(w *worker, free int, leases []loop.Lease) {
	if len(sim.reservations.components) == 0 {
		return
	}

	low := len(leases) < free
	if low {
		for _, g := range w.Generators {
			sim.reservations.starved[g.Name] = true
		}
	}

	// Work is also low if a leased component has less than half a block pending. This estimate counts one slot per
	// worker.
	for i := 0; i < len(leases) && !low; i++ {
		comp := sim.ledger.components[schedule.PlaceOf(leases[i].Unit)]
		if comp.reserved < comp.quota {
			_, pending := sim.reservations.InFlight(comp.at)
			block := sim.reservations.unitSize(comp.campaign) * uint64(blockUnits(len(sim.workers)))
			low = pending < block/2
		}
	}

	if low && !sim.reservations.scheduled {
		sim.reservations.scheduled = true
		sim.after(dispatchDelay, sim.reserve)
	}
}
