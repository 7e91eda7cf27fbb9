package schedule

import (
	"cmp"
	"container/heap"
	"slices"
	"time"

	"hone/internal/fault"
	"hone/loop"
)

// This file has the request path: workers join and leave, and Next chooses a queue for a worker, cuts a unit from it
// and grants the lease.

// Join records that a worker has connected or reconnected. The units that it announces are leased to it unless they
// are in flight elsewhere. The caller omits units that state knows to be settled.
func (s *Schedule) Join(w loop.Worker, now time.Time) {
	s.Leave(w.Name, now) // ends its previous connection, if any
	joined := &worker{
		name:        w.Name,
		hwType:      w.Type,
		slots:       max(w.Slots, 1),
		gpusPerSlot: max(w.GPUsPerSlot, 1),
		needs:       w.Needs,
		memory:      w.Memory,
		settings:    w.Settings,
		versions:    w.Generators,
		slowdown:    1,
		joinedIndex: len(s.joined),
	}
	joined.assignments = s.assignments[w.Type]
	if joined.assignments == nil {
		joined.assignments = make(map[string]*assignment)
		s.assignments[w.Type] = joined.assignments
		i, _ := slices.BinarySearch(s.hwTypes, w.Type)
		s.hwTypes = slices.Insert(s.hwTypes, i, w.Type)
	}

	for i := range w.Generators {
		g := s.generator(w.Generators[i].Name)
		if !joined.eligible.has(g) { // the worker may list several versions of a generator
			joined.generators = append(joined.generators, g.name)
			joined.eligible.put(g, true)
			g.eligible++
			g.eligibleSlots += joined.slots
			joined.assignment(g).eligible++
		}
	}

	slices.Sort(joined.generators)
	s.loadReported(joined, w.Paces)
	s.workers[w.Name] = joined
	s.joined = append(s.joined, joined)
	s.slots += joined.slots
	s.replan()

	// Lease to the worker the free indices of the units that it announces.
	for _, u := range w.Holds {
		t := s.track(PlaceOf(u), u.Attempt)

		// free returns one word of the bit set of free indices. An index is free if it is waiting at this attempt, or
		// unknown at this and all later attempts.
		free := func(word uint64) uint64 { return t.waitingWord(word) | ^s.knownAtOrAfter(t, word) }
		eachRun(u.First, u.First+uint64(u.Count), free, func(from, to uint64) {
			s.grant(joined, t, from, to, 0)
		})
		s.pruneTracks(t.place)
	}
}

// Leave records that a worker has disconnected. Its leases are requeued at once under the same unit names; its staged
// units stay in flight.
func (s *Schedule) Leave(name string, now time.Time) {
	s.advance(now)
	w := s.workers[name]
	if w == nil {
		return
	}

	// Each lease is pushed to the front of its track, so the oldest is pushed last. A busy worker has one prefetched
	// lease that it has not started: the newest, if it has more leases than slots. That one cannot have crashed the
	// worker, so it is requeued without counting as a failure.
	leases := slices.SortedFunc(slices.Values(w.leases), func(a, b *lease) int {
		return cmp.Compare(b.seq, a.seq)
	})
	for i, l := range leases {
		s.release(l)
		isPrefetched := i == 0 && len(leases) > w.slots
		switch {
		case fault.Planted("forget what a worker held that left"):
		case isPrefetched:
			s.reopen(l, "")
		default:
			s.requeueUnfinished(l, "")
		}
		s.pruneTracks(l.track.place)
	}

	for _, name := range w.generators {
		if g := s.generators[name]; w.eligible.has(g) {
			g.eligible--
			g.eligibleSlots -= w.slots
			w.assignment(g).eligible--
		}
	}

	w.unloadAll()
	delete(s.workers, name)
	s.slots -= w.slots

	// Remove the worker from joined by moving the last worker into its position.
	last := s.joined[len(s.joined)-1]
	s.joined[w.joinedIndex] = last
	last.joinedIndex = w.joinedIndex
	s.joined = s.joined[:len(s.joined)-1]

	s.replan()
	s.fleetView.speeds = nil // invalidates the view, which refers to released leases
	s.allPolled = false      // idle workers may now find work
}

// SetBlocked stops or resumes leasing a generator's units to a joined worker. Its current leases are unaffected.
func (s *Schedule) SetBlocked(name, generator string, blocked bool) {
	w := s.workers[name]
	if w == nil || w.blocked[generator] == blocked || !slices.Contains(w.generators, generator) {
		return
	}

	s.allPolled = false // idle workers may now find work
	g := s.generators[generator]

	delta := 1
	if blocked {
		delta = -1
		if w.blocked == nil {
			w.blocked = make(map[string]bool)
		}
		w.blocked[generator] = true
	} else {
		delete(w.blocked, generator)
	}

	w.eligible.put(g, !blocked)
	g.eligible += delta
	g.eligibleSlots += delta * w.slots
	w.assignment(g).eligible += delta
	if w.isRunning(g) {
		w.currentEligible = !blocked
	}
}

// Eligible reports whether a worker has joined and is not blocked for a generator. It does not check that the worker
// has the generator.
func (s *Schedule) Eligible(name, generator string) bool {
	w := s.workers[name]
	return w != nil && !w.blocked[generator]
}

// HasUndelivered reports whether a worker has a unit that it has yet to deliver or redeliver.
func (s *Schedule) HasUndelivered(name string) bool {
	w := s.workers[name]
	return w != nil && len(w.leases) > 0
}

// Next leases up to free units to a joined worker; none if there is no work for it now.
func (s *Schedule) Next(name string, free int, now time.Time) []loop.Lease {
	s.advance(now)
	w := s.workers[name]
	if w == nil {
		return nil
	}
	if s.now.Sub(s.reviewedAt) >= reviewInterval {
		s.review()
	}
	if len(w.reported) > 0 { // until its first delivery, only its own reports tell its speed
		s.estimateSlowdown(w)
	}

	leases := s.leaseBuffer(free)
	for len(leases) < free {
		q, size := s.bestQueue(w)

		// Helping a straggler may be more useful than the best pending work.
		if l := s.maybeSpeculate(w, q); l != nil {
			leases = append(leases, loop.Lease{Unit: l.unit, Generator: l.track.gen.name})
			continue
		}
		if q == nil {
			break
		}

		t := q.track
		if s.inTail && !s.options.NoSpeculation {
			size = s.shrinkUnit(w, t, size)
		}

		// The queue moves behind its peers (round-robin). It may turn out to have no pending index left, in which case
		// reposition removes it and the loop tries the next one.
		from, to, fails, ok := q.take(size)
		s.seq++
		q.served = s.seq
		s.reposition(q)

		if ok {
			l := s.grant(w, t, from, to, fails)
			leases = append(leases, loop.Lease{Unit: l.unit, Generator: t.gen.name})
			s.inTail = s.inTail || t.campaign.pending == 0
		}
	}

	// Mark the returned part of the shared buffer as used. The leases may have outgrown it.
	used := min(len(s.leaseBuf)+len(leases), cap(s.leaseBuf))
	s.leaseBuf = s.leaseBuf[:used]
	return leases
}

// leaseBuffer returns an empty slice for leases, cut from a shared buffer to save allocations.
func (s *Schedule) leaseBuffer(count int) []loop.Lease {
	const bufferSize = 64
	count = min(count, bufferSize)
	if cap(s.leaseBuf)-len(s.leaseBuf) < count {
		s.leaseBuf = make([]loop.Lease, 0, bufferSize)
	}
	used := len(s.leaseBuf)
	return s.leaseBuf[used : used : used+max(count, 0)]
}

// bestQueue returns the queue that serves w and the maximum unit size: the plan's choice, unless an unplanned campaign
// comes before it.
func (s *Schedule) bestQueue(w *worker) (best *queue, size uint64) {
	best, size = s.fromPlan(w)
	for _, l := range s.unplanned {
		if best != nil && !l.campaign.before(best.track.campaign) {
			break
		}
		if w.eligible.has(l.gen) {
			if q, n := s.pickFromLane(l, w); n > 0 {
				return q, n
			}
		}
	}
	return best, size
}

// grant leases the indices in [from, to), which must not be in flight, to a worker. fails is the number of times in a
// row that the unit has failed before.
func (s *Schedule) grant(w *worker, t *track, from, to uint64, fails int) *lease {
	duration := s.leaseDuration(w, t, to-from)
	u := t.unit(from, to)
	s.releaseStaleLeases(w, u)

	l := s.newLease()
	l.unit = u
	l.track = t
	l.workerName = w.name
	l.worker = w
	l.fails = fails
	l.grantedMillis = s.now.UnixMilli()
	l.deadline = s.now.Add(max(duration, s.options.MinLease))
	l.reservation = s.reservationFor(w, t, to-from)
	if t.isOffered() {
		l.deliveredAtGrant = t.gen.delivered
	}

	t.campaign.grants++
	t.campaign.running.add(l, 1)
	w.addLease(l, s.now)
	w.switchTo(t.gen)
	t.campaign.deferredAt = time.Time{} // its samples no longer wait for a faster worker; see deferUnlessStarved
	t.markInFlight(from, to, l.seq)
	s.deadlines.add(l)
	s.reserve(t.campaign, l.reservation)
	return l
}

// leaseDuration returns the time that a worker gets for count samples: a multiple of the expected duration if that is
// known, plus time to load the model on cold slots.
func (s *Schedule) leaseDuration(w *worker, t *track, count uint64) time.Duration {
	p, ok := s.paceOf(w, t.rateKey)
	if !ok {
		return s.options.FirstLease
	}

	turns := 1 + len(w.leases)/w.slots // the worker finishes its earlier leases first
	if t.isOffered() {
		count = max(count, w.minUnitSize(t.gen)) // a partial batch takes as long as a whole one
	}
	duration := fromMillis(s.options.LeaseFactor * p.millis(count) * float64(turns))
	if w.warmSlots[t.gen] < w.slots {
		duration += s.options.FirstLease
	}
	return duration
}

// releaseStaleLeases releases the staged lease of a unit, and w's own, before the unit is granted to w. Leases are
// looked up by unit, so they would be mistaken for the new one. Such a lease has outlived its indices: for example, a
// backup took them over, failed, and made them pending again.
func (s *Schedule) releaseStaleLeases(w *worker, u loop.Unit) {
	if len(s.staged) > 0 {
		if old := s.staged[u]; old != nil {
			s.release(old)
		}
	}
	for _, old := range w.appendWithin(&u, nil) {
		if old.unit == u {
			s.release(old)
			break
		}
	}
}

// newLease returns a zeroed lease. It may reuse a released one, so released leases must not be read after the next
// grant.
func (s *Schedule) newLease() (l *lease) {
	if last := len(s.freeLeases) - 1; last >= 0 {
		l = s.freeLeases[last]
		s.freeLeases = s.freeLeases[:last]
		*l = lease{}
	} else {
		l = new(lease)
	}
	s.seq++
	l.seq = s.seq
	return l
}

// release removes a lease without changing the state of its indices.
func (s *Schedule) release(l *lease) {
	heap.Remove(&s.deadlines, l.heapIndex)
	s.freeLeases = append(s.freeLeases, l)
	if l.isStaged() { // it has no reservation any more
		delete(s.staged, l.unit)
		return
	}
	s.reserve(l.track.campaign, -l.reservation)
	l.track.campaign.running.add(l, -1)
	l.worker.removeLease(l, s.now)
}

// reopen requeues the rest of a released lease at the front of its track, and reports whether any index was left.
// avoid names a worker that should not get it for a while, or is empty.
func (s *Schedule) reopen(l *lease, avoid string) bool {
	return s.takeBack(l, func(sp span) {
		sp.fails = l.fails
		l.track.pending.add(sp.from, sp.to)
		s.enqueue(l.track, sp, avoid, true)
	})
}

// takeBack clears the indices that are still in flight under a lease, and calls put for each of their spans. Indices of
// a place that has not been offered are dropped instead: the offer will restore them.
func (s *Schedule) takeBack(l *lease, put func(span)) (found bool) {
	t := l.track
	l.eachRunInFlight(func(from, to uint64) {
		found = true
		t.clear(from, to)
		if t.isOffered() {
			put(span{from: from, to: to, wasUnit: true})
		}
	})
	return found
}
