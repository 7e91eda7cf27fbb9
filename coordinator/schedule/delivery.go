package schedule

import (
	"time"

	"hone/loop"
)

// This file handles the ways in which a lease ends: delivery (Staged, then Done), failure (Failed), return by the
// worker (Returned), loss of the delivered bytes (Requeue) and timeout (Expire). The package comment has the diagram.
//
// Ending a lease takes two steps. release removes the lease itself, but leaves its indices in flight. takeBack, or
// reopen, which puts them at the front of the queue, then makes them available again. A released lease stays readable
// until the next one is created, by grant or Staged.

// Staged records that a worker has delivered a unit and that its bytes are safely queued. From now on the unit is not
// requeued when the worker leaves, but only by Requeue or Failed, or after StagedLease. millis, measured by the worker,
// updates the rate estimate. The unit's reservation is released: the caller deducts the actual cost from the budget.
// Staged may be repeated for the same unit.
func (s *Schedule) Staged(u loop.Unit, workerName string, millis int64, now time.Time) {
	s.advance(now)
	t := s.track(PlaceOf(u), u.Attempt)
	if w := s.workers[workerName]; w != nil && t.isOffered() {
		s.learn(w, t, u.Count, millis)

		// One more of the worker's slots has the model loaded.
		if w.warmSlots == nil {
			w.warmSlots = make(map[*generator]int)
		}
		if n := w.warmSlots[t.gen]; n < w.slots {
			w.warmSlots[t.gen] = n + 1
		}

		// A delivery shows that both the worker and the generator are healthy.
		delete(w.backoffs, u.Campaign)
		t.campaign.hasDelivery = true
		t.gen.delivered++
		t.gen.poisoned = nil
	}

	// Replace the worker's leases, and any earlier staged lease of the unit, with one staged lease.
	l := s.newLease()
	l.unit = u
	l.track = t
	l.workerName = workerName
	l.deadline = s.now.Add(s.options.StagedLease)
	for _, old := range s.leasesOf(u, workerName) {
		l.fails = max(l.fails, old.fails)
		s.release(old)
	}

	if old := s.staged[u]; old != nil {
		s.release(old)
	}

	// Claim the unit's indices. claimable returns a word of 64 bits, one per index:
	//
	//	known at this attempt          claimed
	//	known only at a later attempt  not claimed: the delivery is stale, which the state machine handles
	//	unknown                        claimed
	claimable := func(word uint64) uint64 { return ^s.knownAtOrAfter(t, word) | t.knownWord(word) }
	claimed := false
	eachRun(u.First, l.end(), claimable, func(from, to uint64) {
		t.markInFlight(from, to, l.seq)
		claimed = true
	})

	if claimed {
		s.staged[u] = l
		s.deadlines.add(l)
	} else {
		s.freeLeases = append(s.freeLeases, l)
	}
	s.pruneTracks(t.place)
}

// Done records that a delivery of the unit has been applied, whatever its verdicts. The caller then offers the indices
// that are still open in state.
func (s *Schedule) Done(u loop.Unit, now time.Time) {
	s.advance(now)
	for _, t := range s.tracks[PlaceOf(u)] {
		if t.attempt <= u.Attempt {
			t.clear(u.First, u.First+uint64(u.Count))
		}
	}
	if l := s.staged[u]; l != nil {
		s.release(l)
	}
	s.pruneTracks(PlaceOf(u))
}

// Settled records that a worker has delivered a unit with no open indices left.
func (s *Schedule) Settled(u loop.Unit, name string, now time.Time) {
	s.Done(u, now)
	for _, l := range s.leasesOf(u, name) {
		s.release(l)
	}
}

// minSplit is the unit size at which halving stops while other work waits and no unit succeeds: many small pieces
// would crowd out healthy work once the generator recovers.
const minSplit = 8

// Failed records that a worker could not generate the unit, or that its delivery was rejected as a whole. The unit is
// retried after a delay, on another worker if there is one. From the second failure on it is split in half, because it
// may be too large for its timeout or contain a poison sample. A unit that the worker does not hold is unaffected.
func (s *Schedule) Failed(u loop.Unit, name string, now time.Time) {
	s.fail(u, name, now, s.retrySpans)
}

// LackedRoom is like [Schedule.Failed], for a unit that did not fit on the worker's disk. The unit is split at once.
// The worker's further units are at most half as large, until a delivery shows the size of the campaign's samples.
func (s *Schedule) LackedRoom(u loop.Unit, name string, now time.Time) {
	w := s.workers[name]
	c := s.campaigns[u.Campaign]
	if w != nil && c != nil {
		c.sampleBytes = max(c.sampleBytes, s.unitBytesFor(w)/uint64(max(1, u.Count/2)))
	}

	s.fail(u, name, now, func(l *lease, sp span) []span {
		sp.fails = l.fails + 1
		return l.track.halve(sp)
	})
}

// fail retries a failed unit in the spans that split returns.
func (s *Schedule) fail(u loop.Unit, name string, now time.Time, split func(*lease, span) []span) {
	s.advance(now)
	leases := s.leasesOf(u, name)
	if len(leases) > 0 && !leases[0].isStaged() {
		s.recordFailure(leases[0].worker, leases[0])
	}

	for _, l := range leases {
		s.release(l)
		s.endBisection(l)
		l.limitAfterFailure()

		// The delay doubles with each failure. The shift is bounded against overflow.
		delay := s.options.MaxDelay
		if l.fails < 20 {
			delay = min(delay, s.options.MinDelay<<l.fails)
		}

		s.takeBack(l, func(sp span) {
			l.track.paused.add(sp.from, sp.to)
			for _, piece := range split(l, sp) {
				s.addTimer(timer{
					at:        s.now.Add(delay),
					endsPause: true,
					track:     l.track,
					span:      piece,
					avoid:     name,
				})
			}
		})
	}

	// The failure may have ended the generator's process, which must then load its model again.
	if w := s.workers[name]; w != nil && len(leases) > 0 {
		s.allowReload(w, leases[0].track.gen)
	}
	s.pruneTracks(PlaceOf(u))
}

// retrySpans returns the spans in which a span of a failed lease is retried.
func (s *Schedule) retrySpans(l *lease, sp span) []span {
	sp.fails = l.fails + 1

	// The span is retried whole after its first failure, if it is a single sample, or if it is small and not worth
	// bisecting.
	size := sp.to - sp.from
	if l.fails == 0 || size == 1 || (size <= minSplit && !s.shouldBisect(l)) {
		return []span{sp}
	}
	return l.track.halve(sp)
}

// halve splits a span in two, unless it is a single sample.
func (t *track) halve(sp span) []span {
	size := sp.to - sp.from
	if size == 1 {
		return []span{sp}
	}

	first := sp
	second := sp
	first.to = sp.from + size/2
	if boundary := t.blockEnd(sp.from, size/2); boundary < sp.to { // only a single block is split
		first.to = boundary
	}
	second.from = first.to
	return []span{first, second}
}

// requeueUnfinished requeues the rest of a released lease that expired or lost its worker: the first time at the front
// and unsplit, afterwards at the back like a failed unit, because the unit may be crashing its workers.
func (s *Schedule) requeueUnfinished(l *lease, avoid string) {
	s.takeBack(l, func(sp span) {
		l.track.pending.add(sp.from, sp.to)
		for _, piece := range s.retrySpans(l, sp) {
			atFront := l.fails == 0
			s.enqueue(l.track, piece, avoid, atFront)
		}
	})
}

// leasesOf returns the leases under which a worker holds a unit. An announced unit may be split over several leases.
func (s *Schedule) leasesOf(u loop.Unit, name string) (leases []*lease) {
	if l := s.staged[u]; l != nil && l.workerName == name {
		leases = append(leases, l)
	}
	if w := s.workers[name]; w != nil {
		leases = w.appendWithin(&u, leases)
	}
	return leases
}

// Returned records that a worker has returned the unit because it is stopping or its generator is in backoff. The unit
// is requeued at once.
func (s *Schedule) Returned(u loop.Unit, name string, now time.Time) {
	s.advance(now)
	for _, l := range s.leasesOf(u, name) {
		s.decline(s.workers[name], l)
		s.release(l)
		s.reopen(l, "")
	}
	s.pruneTracks(PlaceOf(u))
}

// allowReload gives a worker time to reload a generator, and extends each of its leases of that generator once.
func (s *Schedule) allowReload(w *worker, g *generator) {
	delete(w.warmSlots, g)
	for _, l := range w.leases {
		until := s.now.Add(s.options.FirstLease)
		if l.track.gen == g && !l.extended && l.deadline.Before(until) {
			l.extended = true
			s.deadlines.move(l, until)
		}
	}
}

// AwaitRedelivery records that the worker that staged a unit will redeliver it, because the result of the first
// delivery is unknown. The unit is leased to the worker again, without a new reservation. If the worker has left,
// AwaitRedelivery does nothing and returns false.
func (s *Schedule) AwaitRedelivery(u loop.Unit, name string, now time.Time) bool {
	s.advance(now)
	staged := s.staged[u]
	w := s.workers[name]
	if staged == nil || w == nil || staged.workerName != name {
		return false
	}

	l := *staged // copy: the next grant may reuse the released struct
	s.release(staged)
	l.eachRunInFlight(func(from, to uint64) {
		kept := s.grant(w, l.track, from, to, l.fails)
		s.reserve(l.track.campaign, -kept.reservation) // undo grant's reservation: nothing is generated again
		kept.reservation = 0
		kept.redelivering = true
	})
	return true
}

// Uploading records that a worker is uploading finished work, or is blocked from doing so. For a while its leases
// neither expire nor are executed speculatively, since more finished units may be queued on the same connection.
func (s *Schedule) Uploading(name string, now time.Time) {
	s.Renew(name, now)
	if w := s.workers[name]; w != nil {
		w.uploadingUntil = s.now.Add(s.options.MinLease)
	}
}

// Renew keeps a worker's leases from expiring for a while. Other workers may still execute them speculatively.
func (s *Schedule) Renew(name string, now time.Time) {
	s.advance(now)
	w := s.workers[name]
	if w == nil {
		return
	}

	until := s.now.Add(s.options.MinLease)
	for _, l := range w.leases {
		if l.deadline.Before(until) {
			s.deadlines.move(l, until)
		}
	}
}

// Requeue makes a delivered unit whose bytes are lost available again at once.
func (s *Schedule) Requeue(u loop.Unit, now time.Time) {
	s.advance(now)
	if l := s.staged[u]; l != nil {
		s.release(l)
		s.reopen(l, "")
		s.pruneTracks(l.track.place)
	}
}

// Expire revokes and returns the expired leases, omitting staged leases that are already settled. Their indices are
// requeued under the same unit names and seeds, or in halves after repeated expiry.
func (s *Schedule) Expire(now time.Time) []Grant {
	s.advance(now)
	var expired []Grant
	for len(s.deadlines) > 0 && !s.deadlines[0].deadline.After(s.now) {
		l := s.deadlines[0].lease
		s.release(l)

		// A staged lease has no worker. Its unit was generated, so the expiry does not count as a failure of the unit.
		report := true
		if l.isStaged() {
			report = s.reopen(l, l.workerName)
		} else {
			s.requeueUnfinished(l, l.workerName)
		}

		if report {
			expired = append(expired, Grant{
				Lease:  loop.Lease{Unit: l.unit, Generator: l.track.gen.nameOrEmpty()},
				Worker: l.workerName,
			})
		}
		s.pruneTracks(l.track.place)
	}

	return expired
}
