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
}

// reservations tracks the components that are not yet fully offered to the scheduler.
type reservations struct {
	inFlightCounter
	components []*component    // in arrival order
	starved    map[string]bool // generators of workers that got fewer leases than they requested
	scheduled  bool
}

// reserve offers the scheduler another block of each component that is running low, as the leader does. A block has
// several units per worker slot. The next block is offered when less than half a block is pending, or when a worker was
// starved.
func (p *simulator) reserve() {
	p.reservations.scheduled = false
	slots := 0
	offered := false

	for _, w := range p.workers {
		if w.online {
			slots += w.Slots
		}
	}

	unitsPerBlock := uint64(max(8, 4*slots))
	p.reservations.components = slices.DeleteFunc(p.reservations.components, func(comp *component) bool {
		c := comp.campaign
		block := uint64(c.UnitSize) * unitsPerBlock
		if p.reservations.inFlightCounter == nil {
			block = comp.quota
		} else if _, pending := p.reservations.InFlight(comp.at); pending >= block/2 &&
			!p.reservations.starved[c.Generator] {
			return false
		}

		n := min(block, comp.quota-comp.reserved)
		p.schedule.Offer(schedule.Run{
			Place:     comp.at,
			First:     comp.reserved,
			Count:     n,
			Generator: c.Generator,
			UnitSize:  c.UnitSize,
		}, p.now)

		comp.reserved += n
		offered = true
		return comp.reserved == comp.quota
	})

	clear(p.reservations.starved)
	if offered {
		p.scheduleDispatch()
	}
}

// noteLeases records the leases that a worker got for its free slots, and schedules reserve if work is running low.
func (p *simulator) noteLeases(w *worker, free int, leases []loop.Lease) {
	if len(p.reservations.components) == 0 {
		return
	}

	low := len(leases) < free
	if low {
		for _, g := range w.Generators {
			p.reservations.starved[g.Name] = true
		}
	}

	for i := 0; i < len(leases) && !low; i++ {
		comp := p.ledger.components[schedule.PlaceOf(leases[i].Unit)]
		if comp.reserved < comp.quota {
			_, pending := p.reservations.InFlight(comp.at)
			low = pending < uint64(comp.campaign.UnitSize*max(8, 4*len(p.workers)))/2
		}
	}

	if low && !p.reservations.scheduled {
		p.reservations.scheduled = true
		p.after(dispatchDelay, p.reserve)
	}
}
