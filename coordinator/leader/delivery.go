package leader

import (
	"time"

	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/loop"
)

// Delivery is a finished unit on its way through the gates into the log.
type Delivery struct {
	loop.Delivery
	// Session is the session that delivered it, which may have ended.
	Session string
	// Judged is the gates' result, and Epoch the lake epoch under which they wrote its packs.
	Judged loop.Judged
	Epoch  uint64
	// Gatings is the number of changes to the campaign's gates at the time that the delivery was checked.
	Gatings int
	// keptKey is the pack of rejected samples that LimitKept has counted.
	keptKey string
	// observed: its verdicts were counted in the worker's health. poison: its generator cannot produce it.
	observed, poison bool
	// queued: it is counted in its campaign's gate queue.
	queued bool
}

// Staged records that a delivery is safely queued for the gates.
func (l *Leader) Staged(s *state.State, d *Delivery, now time.Time) {
	l.chargeDelivery(s, d)
	if from := l.sessions[d.Session]; from != nil {
		if _, made := from.making[d.Unit]; made { // not a redelivery
			from.loading += min(d.Loading, maxCharge)
		}
		delete(from.making, d.Unit)
		from.judging[d.Unit] = true
	}
	l.schedule.Loaded(l.generatorOf(d.Unit.Campaign), d.Loading)
	l.schedule.Staged(d.Unit, d.Worker, d.Millis, now)
	if known := l.campaignInfos[d.Unit.Campaign]; known != nil {
		known.failing, known.unitTime, d.queued = nil, time.Duration(min(d.Millis, maxCharge))*time.Millisecond, true
		l.countStaged(known, d)
		l.enqueued(s, known, d.Unit.Count)
		l.limitStaging(d.Unit.Campaign)
	}
}

// dequeue takes a delivery out of its campaign's gate queue.
func (l *Leader) dequeue(s *state.State, d *Delivery) {
	if d.queued {
		d.queued = false
		l.campaignInfos[d.Unit.Campaign].staging.bytes -= d.size()
		l.enqueued(s, l.campaignInfos[d.Unit.Campaign], -d.Unit.Count)
	}
}

// Settled records that no index of a delivery is open any more, so it can skip the gates.
func (l *Leader) Settled(s *state.State, d *Delivery, standing loop.Standing, now time.Time) {
	l.Metered(s, d.Meter) // wasted work is still charged
	if from := l.sessions[d.Session]; from != nil {
		if _, made := from.making[d.Unit]; made {
			l.chargeDelivery(s, d)
		}
		delete(from.making, d.Unit)
	}
	l.schedule.Settled(d.Unit, d.Worker, now)
	l.forget(d)
	l.offerUnit(s, d.Unit, standing, "", now)
	l.wants.Hand = true
}

// Committed records the result of committing a delivery. Its rejected samples are offered to other workers.
func (l *Leader) Committed(s *state.State, d *Delivery, standing loop.Standing, now time.Time) {
	committed, took := standing.Fresh-standing.Rejected, time.Duration(d.Millis)*time.Millisecond
	if known := l.campaignInfos[d.Unit.Campaign]; known != nil {
		known.throughput.add(committed, took, now)
		known.progress = progress{at: now}
	}
	if from := l.sessions[d.Session]; from != nil {
		from.throughput.add(committed, took, now)
		from.committed += uint64(committed)
		from.rejected += uint64(standing.Rejected)
		delete(from.making, d.Unit) // it may have been leased to the same worker once more
	}
	l.forget(d)
	l.dequeue(s, d)
	l.resetBreaker(s, d.Unit.Campaign)
	l.schedule.Done(d.Unit, now)
	if committed < d.Unit.Count { // otherwise none of its indices is open
		l.updateLeasing(s, d.Unit.Campaign) // another commit of the same entry may have halted it
		l.offerUnit(s, d.Unit, standing, d.Worker, now)
	}
	l.wants.Hand = true
}

// Refused records that a delivery was rejected as a whole, and why. Its unit is retried on another worker.
func (l *Leader) Refused(s *state.State, d *Delivery, why string, now time.Time) {
	l.dequeue(s, d)
	l.forget(d)
	l.recordFailure(d.Unit, why, now)
	l.schedule.Failed(d.Unit, d.Worker, now)
	l.wants.Hand = true
}

// Gone records that a delivery's staged bytes are missing, and returns the response for its worker: the unit's status
// if an earlier delivery settled it and the bytes were then deleted, or otherwise Again (C9).
func (l *Leader) Gone(s *state.State, d *Delivery, now time.Time) loop.Standing {
	if from := l.sessions[d.Session]; from != nil {
		delete(from.kept, d.Unit) // keep the charge: the worker may redeliver the same unit
	}
	l.endJudging(d)
	l.dequeue(s, d)
	l.Inconclusive(d.Unit.Campaign)
	l.giveBack(s, d.Unit, "", now)
	standing := s.JudgeUnit(d.Unit)
	if standing.Fresh > 0 && !fault.Planted("answer committed instead of again") {
		return loop.Standing{Again: true}
	}
	return standing
}

// Unknown records that the result of a delivery is unknown, and why (C10). Its worker keeps it and redelivers it. If
// hopeless is true, the worker has retried for too long or keeps too many units, and the caller refuses the delivery.
func (l *Leader) Unknown(s *state.State, d *Delivery, why error, now time.Time) (hopeless bool) {
	l.endJudging(d)
	l.dequeue(s, d)
	if b := l.breakers[d.Unit.Campaign]; b != nil {
		b.probeFailed(now, &l.o.Patience)
	}
	if l.recordUnjudged(s, l.sessions[d.Session], d.Unit, why, now) {
		return true
	}
	l.giveBack(s, d.Unit, d.Worker, now)
	return false
}

// endJudging records that a delivery no longer awaits a verdict.
func (l *Leader) endJudging(d *Delivery) {
	if from := l.sessions[d.Session]; from != nil && from.judging[d.Unit] {
		delete(from.judging, d.Unit)
		from.known = true
	}
}

// forget drops the per-unit state that was kept for a redelivery.
func (l *Leader) forget(d *Delivery) {
	delete(l.meters.used, workerUnit{d.Worker, d.Unit})
	delete(l.meters.charged, workerUnit{d.Worker, d.Unit})
	l.endJudging(d)
	if from := l.sessions[d.Session]; from != nil {
		delete(from.kept, d.Unit)
	}
}

// giveBack requeues the open indices of a unit whose delivery had no result. If a connected worker keeps the unit for
// redelivery, the unit stays leased to it, to avoid paying for duplicate work. A closed campaign does not wait for
// redelivery.
func (l *Leader) giveBack(s *state.State, u loop.Unit, keeps string, now time.Time) {
	standing := s.JudgeUnit(u)
	steered, _ := s.Steered(u.Campaign)
	if keeps != "" && standing.Fresh == u.Count && steered.To != state.Closed && !fault.Planted("lease to others what a worker keeps") && l.schedule.Keeps(u, keeps, now) {
		return
	}
	if standing.Fresh == u.Count {
		l.schedule.Again(u, now)
	} else {
		l.schedule.Done(u, now)
	}
	l.offerUnit(s, u, standing, "", now)
	l.wants.Hand = true
}
