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

// startKey hashes the start position first in u's round and component. The shifts keep the three numbers in separate
// bits. Keys may still collide, as across campaigns, so a lookup checks each lease of the chain.
func startKey(u *loop.Unit, first uint64) uint64 {
	return first ^ uint64(u.Component)<<40 ^ uint64(u.Round)<<52
}

// addLease appends the most recently granted lease.
func (w *worker) addLease(l *lease, now time.Time) {
	l.setIndex = len(w.leases)
	w.leases = append(w.leases, l)

	// Append the lease to the list of unstarted leases.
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

// index puts a lease at the head of its chain in byStart.
func (s *leaseSet) index(l *lease) {
	key := startKey(&l.unit, l.unit.First)
	l.nextSameKey = s.byStart[key]
	s.byStart[key] = l
}

// removeLease removes a lease, and starts the next one if a slot is free. The last lease fills the gap in w.leases.
func (w *worker) removeLease(l *lease, now time.Time) {
	last := w.leases[len(w.leases)-1]
	w.leases[l.setIndex] = last
	last.setIndex = l.setIndex
	w.leases = w.leases[:len(w.leases)-1]

	if !l.hasStarted() {
		w.unlink(l)
	} else {
		w.running--
	}

	// Unlink the lease from its chain in byStart.
	if w.byStart != nil {
		key := startKey(&l.unit, l.unit.First)
		chain := w.byStart[key]
		switch {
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
func (s *leaseSet) unlink(l *lease) {
	if l.prev == nil {
		s.first = l.next
	} else {
		l.prev.next = l.next
	}

	if l.next == nil {
		s.last = l.prev
	} else {
		l.next.prev = l.prev
	}
	l.prev = nil
	l.next = nil
}

// startNext marks the worker's next lease as started if the worker has a free slot. A zero now starts nothing, because
// a zero startedAt means unstarted.
func (w *worker) startNext(now time.Time) {
	next := w.first
	if next != nil && w.running < w.slots && !now.IsZero() {
		w.unlink(next)
		next.startedAt = now
		w.running++
	}
}

// appendWithin appends the leases that lie within a unit, in the order in which they were granted.
func (s *leaseSet) appendWithin(u *loop.Unit, found []*lease) []*lease {
	end := u.First + uint64(u.Count)
	oldLen := len(found)
	inside := func(l *lease) bool {
		unit := &l.unit
		if unit.First < u.First || l.end() > end {
			return false
		}
		return unit.Attempt == u.Attempt && PlaceOf(*unit) == PlaceOf(*u)
	}

	// Scan all leases, or look up each index of the unit as a possible start, whichever is cheaper. A lookup is taken
	// to cost as much as scanning four leases.
	if s.byStart == nil || len(s.leases) < 4*u.Count {
		for _, l := range s.leases {
			if inside(l) {
				found = append(found, l)
			}
		}
	} else {
		for i := u.First; i < end; i++ {
			for l := s.byStart[startKey(u, i)]; l != nil; l = l.nextSameKey {
				if l.unit.First == i && inside(l) {
					found = append(found, l)
				}
			}
		}
	}

	if len(found) > max(1, oldLen) { // something was appended, and there are several to sort
		slices.SortFunc(found, func(a, b *lease) int { return cmp.Compare(a.seq, b.seq) })
	}
	return found
}
