package leader

import (
	"slices"

	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/internal/fault"
)

// Extensions returns the next reservations, made ahead of time so that workers do not wait for the log (C2). A commit
// carries them, and they are idempotent.
func (l *Leader) Extensions() []state.Extension {
	var out []state.Extension
	for key := range l.places {
		if end := l.nextReservation(key); end > 0 {
			out = append(out, state.Extension{
				Campaign:  key.Campaign,
				Round:     key.Round,
				Domain:    key.Domain,
				Component: key.Component,
				Reserved:  end,
			})
		}
	}

	clear(l.starvedGenerators)
	slices.SortFunc(out, func(a, b state.Extension) int { return placeOf(&a).Compare(placeOf(&b)) })
	return out
}

func placeOf(e *state.Extension) schedule.Place {
	return schedule.Place{Campaign: e.Campaign, Round: e.Round, Domain: e.Domain, Component: e.Component}
}

// maxFullBlocks bounds the reservations of all places together, in blocks. The schedule tracks every reserved index, so
// a full block for each of 1,000 campaigns would occupy the leader of 10,000 workers for minutes.
const maxFullBlocks = 16

// nextReservation returns the new end of a place's reservation, or 0 if enough is reserved.
//
// Here, a block is several units for every slot of the fleet, or a share of that if there are many places. The next block is
// reserved when less than half a block is pending, or when a worker with the generator got fewer leases than it
// requested: the pending units may be in backoff or avoid that worker.
func (l *Leader) nextReservation(key schedule.Place) uint64 {
	p := l.places[key]
	if p == nil || p.reserved >= p.quota {
		return 0
	}

	blockUnits := 4 * l.slots * maxFullBlocks / max(maxFullBlocks, len(l.places))
	block := uint64(max(p.run.UnitSize, l.schedule.GrownUnitSize(key.Campaign)) * max(8, blockUnits))
	_, pending := l.schedule.InFlight(key)
	if pending >= block/2 && (!l.starvedGenerators[p.run.Generator] || l.schedule.Suspended(key.Campaign)) {
		return 0
	}
	if p.reserved+block > p.quota && fault.Planted("reserve whole blocks only") {
		return 0
	}
	return min(p.quota, p.reserved+block)
}
