package schedule

import (
	"cmp"
	"container/heap"
	"slices"
	"time"

	"hone/internal/fault"
	"hone/loop"
)

// Join records that a worker has connected or reconnected. The units that it announces are leased to it unless they
// are in flight elsewhere. The caller omits units that state knows to be settled.
func (s *Schedule) Join(w loop.Worker, now time.Time) {
	s.Leave(w.Name, now)
	joined := &worker{name: w.Name, kind: w.Type, slots: max(w.Slots, 1), needs: w.Needs, memory: w.Memory, settings: w.Settings, settingsFor: w.SettingsFor, versions: w.Generators, tilts: w.Tilts, assets: w.Assets, usage: w.Usage, pace: 1, at: len(s.joined)}
	joined.assignments = s.assignments[w.Type]
	if joined.assignments == nil {
		joined.assignments = make(map[string]*assignment)
		s.assignments[w.Type] = joined.assignments
		i, _ := slices.BinarySearch(s.kinds, w.Type)
		s.kinds = slices.Insert(s.kinds, i, w.Type)
	}
	for i := range w.Generators {
		if g := s.generator(w.Generators[i].Name); !joined.can.has(g) {
			joined.generators = append(joined.generators, g.name)
			joined.can.put(g, true)
			g.makers++
			joined.assignment(g).makers++
		}
	}
	slices.Sort(joined.generators)
	s.loadReported(joined, w.Paces)
	s.workers[w.Name] = joined
	s.joined = append(s.joined, joined)
	s.slots += joined.slots
	s.replan()
	for _, u := range w.Holds {
		t := s.track(PlaceOf(u), u.Attempt)
		free := func(i uint64) uint64 { return ^(s.later(t, i) &^ t.waiting(i)) }
		eachRun(u.First, u.First+uint64(u.Count), free, func(from, to uint64) {
			s.grant(joined, t, from, to, 0)
		})
		s.sweep(t.place)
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
	// lease that it has not started.
	leases := slices.SortedFunc(slices.Values(w.leases), func(a, b *lease) int {
		return cmp.Compare(b.granted, a.granted)
	})
	for i, l := range leases {
		s.release(l)
		open := s.reopen
		if i > 0 || len(leases) <= w.slots {
			open = s.requeueUnfinished
		}
		if !fault.Planted("forget what a worker held that left") {
			open(l, "")
		}
		s.sweep(l.track.place)
	}
	for _, name := range w.generators {
		if g := s.generators[name]; w.can.has(g) {
			g.makers--
			w.assignment(g).makers--
		}
	}
	w.disengage()
	delete(s.workers, name)
	s.slots -= w.slots
	last := s.joined[len(s.joined)-1]
	s.joined[w.at], last.at = last, w.at
	s.joined = s.joined[:len(s.joined)-1]
	s.replan()
	s.fleetView.makers = nil // the view refers to released leases
	s.asked = false
}

// Bar stops or resumes leasing a generator's units to a joined worker. Its current leases are unaffected.
func (s *Schedule) Bar(name, generator string, barred bool) {
	w := s.workers[name]
	if w == nil || w.barred[generator] == barred || !slices.Contains(w.generators, generator) {
		return
	}
	s.asked = false
	g, count := s.generators[generator], 1
	if barred {
		count = -1
		if w.barred == nil {
			w.barred = make(map[string]bool)
		}
		w.barred[generator] = true
	} else {
		delete(w.barred, generator)
	}
	w.can.put(g, !barred)
	g.makers += count
	w.assignment(g).makers += count
	if w.on != nil && w.on.of == g {
		w.stays = !barred
	}
}

// Serves reports whether a worker that has joined may be leased units of a generator.
func (s *Schedule) Serves(name, generator string) bool {
	w := s.workers[name]
	return w != nil && !w.barred[generator]
}

// Makes reports whether a worker has a unit that it has yet to deliver or redeliver.
func (s *Schedule) Makes(name string) bool {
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
	if s.now.Sub(s.reviewed) >= reviewEvery {
		s.review()
	}
	if len(w.reported) > 0 {
		s.compare(w)
	}
	leases := s.handout(free)
	for len(leases) < free {
		q, size := s.best(w)
		if l := s.maybeSpeculate(w, q); l != nil {
			leases = append(leases, loop.Lease{Unit: l.unit, Generator: l.track.by.name})
			continue
		}
		if q == nil {
			break
		}
		t := q.track
		if s.ending && !s.o.Unhurried {
			size = s.shrinkUnit(w, t, size)
		}
		from, to, fails, ok := q.take(size)
		s.order++
		q.served = s.order
		s.place(q)
		if ok {
			l := s.grant(w, t, from, to, fails)
			leases = append(leases, loop.Lease{Unit: l.unit, Generator: t.by.name})
			s.ending = s.ending || t.claim.waiting == 0
		}
	}
	s.out = s.out[:len(s.out)+min(len(leases), cap(s.out)-len(s.out))]
	return leases
}

// handout returns an empty slice for leases, cut from a shared buffer to save allocations.
func (s *Schedule) handout(most int) []loop.Lease {
	const many = 64
	if most = min(most, many); cap(s.out)-len(s.out) < most {
		s.out = make([]loop.Lease, 0, many)
	}
	used := len(s.out)
	return s.out[used : used : used+max(most, 0)]
}

// best returns the queue that serves w and the maximum unit size: the plan's choice, unless an unplanned campaign
// comes before it.
func (s *Schedule) best(w *worker) (best *queue, size uint64) {
	best, size = s.fromPlan(w)
	for _, l := range s.unplanned {
		if best != nil && !l.claim.before(best.track.claim) {
			break
		}
		if w.can.has(l.of) {
			if q, n := s.from(l, w); n > 0 {
				return q, n
			}
		}
	}
	return best, size
}

// Watch sets whether a worker gets small units of a generator, so that its health is assessed sooner.
func (s *Schedule) Watch(name, generator string, closely bool) {
	if w, g := s.workers[name], s.generators[generator]; w != nil && g != nil {
		w.watched.put(g, closely)
	}
}

// untried divides the unit size while a plan waits for the first timings.
const untried = 4

// size returns the unit size for a worker and track. If the generator works in batches and a batch fits the campaign's
// unit size, the result is a whole number of batches, because a partial batch takes just as long.
func (s *Schedule) size(w *worker, t *track) uint64 {
	size := t.size
	if m, ok := s.each(w, t.making); ok {
		size = min(t.size, max(1, uint64(float64(s.o.UnitTime.Milliseconds())/m)))
	} else if t.claim.planned {
		size = max(1, size/untried)
	}
	if w.watched.has(t.by) {
		size = min(size, max(size/8, 4))
	}
	if batch := w.least(t.by); batch > 1 && batch <= t.size {
		size = max(batch, size-size%batch)
	}
	return size
}

// grant leases a range of indices, which must not be in flight, to a worker.
func (s *Schedule) grant(w *worker, t *track, from, to uint64, fails int) *lease {
	term := s.o.FirstLease
	if m, ok := s.each(w, t.making); ok {
		// The worker finishes its earlier leases first.
		turns := 1 + len(w.leases)/w.slots
		count := to - from
		if t.by != nil {
			count = max(count, w.least(t.by)) // a partial batch takes as long as a whole one
		}
		term = time.Duration(s.o.LeaseFactor * m * float64(count) * float64(turns) * float64(time.Millisecond))
		if w.warm[t.by] < w.slots {
			term += s.o.FirstLease
		}
	}
	u := t.unit(from, to)
	if len(s.staged) > 0 {
		if old := s.staged[u]; old != nil {
			s.release(old) // it was settled elsewhere, or it would still be in flight
		}
	}
	for _, old := range w.within(&u, nil) {
		if old.unit == u {
			s.release(old) // likewise, or other workers ran it speculatively meanwhile
			break
		}
	}
	l := s.lease()
	l.unit, l.track, l.name, l.worker, l.fails = u, t, w.name, w, fails
	l.deadline, l.reserve = s.now.Add(max(term, s.o.MinLease)), s.reservationFor(w, t, to-from)
	if t.by != nil {
		l.made = t.by.made
	}
	w.hold(l, s.now)
	w.engage(t.by)
	t.claim.left = time.Time{}
	t.markInFlight(from, to, l.granted)
	s.deadline.add(l)
	s.reserve(t.claim, l.reserve)
	return l
}

// lease returns a zeroed lease. It may reuse a released one, so released leases must not be read after the next grant.
func (s *Schedule) lease() (l *lease) {
	if last := len(s.spare) - 1; last >= 0 {
		l, s.spare = s.spare[last], s.spare[:last]
		*l = lease{}
	} else {
		l = new(lease)
	}
	s.order++
	l.granted = s.order
	return l
}

// release removes a lease without changing the state of its indices.
func (s *Schedule) release(l *lease) {
	heap.Remove(&s.deadline, l.at)
	s.spare = append(s.spare, l)
	w := l.worker
	if w == nil {
		delete(s.staged, l.unit)
		return
	}
	s.reserve(l.track.claim, -l.reserve)
	w.drop(l, s.now)
}

// reopen requeues the rest of a released lease at the front of its track, and reports whether any index was left.
func (s *Schedule) reopen(l *lease, avoid string) bool {
	return s.back(l, func(sp span) {
		sp.fails = l.fails
		l.track.pending.add(sp.from, sp.to)
		s.queue(l.track, sp, avoid, true)
	})
}

// back clears the indices that are still in flight under a lease, and calls put for each of their spans. Indices of a
// place that has not been offered are dropped instead: the offer will restore them.
func (s *Schedule) back(l *lease, put func(span)) (any bool) {
	t := l.track
	inFlightBy := func(i uint64) uint64 { return t.inFlightBy(i, l.granted) }
	eachRun(l.unit.First, l.end(), inFlightBy, func(from, to uint64) {
		any = true
		t.clear(from, to)
		if t.by != nil {
			put(span{from: from, to: to, unit: true})
		}
	})
	return any
}
