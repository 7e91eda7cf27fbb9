package schedule

import (
	"cmp"
	"slices"
	"time"

	"hone/loop"
)

// leaseSet holds the leases of one worker. A worker may have thousands, so per-unit operations never scan them all.
type leaseSet struct {
	leases []*lease // in any order
	// running counts the started leases. The others form a list from first to last, in grant order.
	running     int
	first, last *lease
	// byStart indexes the leases by startKey, chained through lease.nextSameKey. It is nil until there are
	// minLeasesForIndex leases.
	byStart map[uint64]*lease
}

// minLeasesForIndex is the number of leases at which a map becomes faster than a scan.
const minLeasesForIndex = 16

// startKey hashes a unit's start position within its campaign.
func startKey(u *loop.Unit, first uint64) uint64 {
	return first ^ uint64(u.Component)<<40 ^ uint64(u.Round)<<52
}

// addLease appends the most recently granted lease.
func (w *worker) addLease(l *lease, now time.Time) {
	l.setIndex = len(w.leases)
	w.leases = append(w.leases, l)
	l.prev = w.last

	if w.last == nil {
		w.first = l
	} else {
		w.last.next = l
	}

	w.last = l
	switch {
	case w.byStart != nil:
		w.index(l)
	case len(w.leases) >= minLeasesForIndex:
		w.byStart = make(map[uint64]*lease)
		for _, l := range w.leases {
			w.index(l)
		}
	}
	w.startNext(now)
}

func (h *leaseSet) index(l *lease) {
	key := startKey(&l.unit, l.unit.First)
	l.nextSameKey, h.byStart[key] = h.byStart[key], l
}

// removeLease removes a lease.
func (w *worker) removeLease(l *lease, now time.Time) {
	last := w.leases[len(w.leases)-1]
	w.leases[l.setIndex] = last
	last.setIndex = l.setIndex
	w.leases = w.leases[:len(w.leases)-1]

	if l.startedAt.IsZero() {
		w.unlink(l)
	} else {
		w.running--
	}

	if w.byStart != nil {
		key := startKey(&l.unit, l.unit.First)
		switch chain := w.byStart[key]; {
		case chain != l:
			for chain.nextSameKey != l {
				chain = chain.nextSameKey
			}
			chain.nextSameKey = l.nextSameKey
		case l.nextSameKey == nil:
			delete(w.byStart, key)
		default:
			w.byStart[key] = l.nextSameKey
		}
	}
	w.startNext(now)
}

// unlink removes a lease from the list of unstarted leases.
func (h *leaseSet) unlink(l *lease) {
	if l.prev == nil {
		h.first = l.next
	} else {
		l.prev.next = l.next
	}

	if l.next == nil {
		h.last = l.prev
	} else {
		l.next.prev = l.prev
	}
	l.prev = nil
	l.next = nil
}

// startNext marks the worker's next lease as started if the worker has a free slot.
func (w *worker) startNext(now time.Time) {
	next := w.first
	if next != nil && w.running < w.slots && !now.IsZero() {
		w.unlink(next)
		next.startedAt = now
		w.running++
	}
}

// appendWithin appends the leases that lie within a unit, in the order in which they were granted.
func (h *leaseSet) appendWithin(u *loop.Unit, found []*lease) []*lease {
	end := u.First + uint64(u.Count)
	oldLen := len(found)
	inside := func(l *lease) bool {
		unit := &l.unit
		return unit.First >= u.First && l.end() <= end && unit.Attempt == u.Attempt && unit.Component == u.Component &&
			unit.Round == u.Round && unit.Domain == u.Domain && unit.Campaign == u.Campaign
	}

	// Scan all leases, or look up each index of the unit as a possible start, whichever is cheaper.
	if h.byStart == nil || len(h.leases) < 4*u.Count {
		for _, l := range h.leases {
			if inside(l) {
				found = append(found, l)
			}
		}
	} else {
		for i := u.First; i < end; i++ {
			for l := h.byStart[startKey(u, i)]; l != nil; l = l.nextSameKey {
				if l.unit.First == i && inside(l) {
					found = append(found, l)
				}
			}
		}
	}

	if len(found) > max(1, oldLen) {
		slices.SortFunc(found, func(a, b *lease) int { return cmp.Compare(a.seq, b.seq) })
	}
	return found
}
