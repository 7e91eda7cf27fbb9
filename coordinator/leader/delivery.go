package leader

import (
	"time"

	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/loop"
)

// This file follows a delivery. One that has no open index is Settled at once. Any other is Staged, which charges it
// and puts it in the gate queue. Every ending takes it out again:
//
//	ending        kept by its worker  its charge is  its open indices are
//	Committed     no                  forgotten      offered to other workers
//	Rejected      no                  forgotten      retried on another worker
//	DeliveryLost  no                  remembered     requeued for any worker, unless it was a direct upload
//	InDoubt       yes                 remembered     left with the worker, if possible (see requeue)
//
// A remembered charge is not made again for a redelivery (meter.go). breaker.go has two more endings like InDoubt.
//
// Meanwhile its unit moves through the sets of the worker's session: leased while it is generated, judging from Staged
// until a verdict, and kept if it could not be judged and awaits redelivery. A session that has ended is nil. A unit's
// status counts its samples: Fresh ones are those whose index was open, and the Rejected ones are among them.

// noWorker is passed where there is no worker to avoid, or none that keeps a unit.
const noWorker = ""

// Delivery is a finished unit on its way through the gates into the log.
type Delivery struct {
	loop.Delivery
	// Session is the session that delivered it, which may have ended.
	Session string
	// Judged is the gates' result, and Epoch the lake epoch under which they wrote its packs.
	Judged loop.Judged
	Epoch  uint64
	// GateChanges is the number of changes to the campaign's gates at the time that the delivery was checked.
	GateChanges int
	// countedRejectsPack is the pack of rejected samples that LimitKept has counted.
	countedRejectsPack string
	// observed means that its verdicts were counted in the worker's health.
	observed bool
	// poison marks a delivery that the leader made up, to reject a sample that the generator cannot produce.
	poison bool
	// queued means that it is counted in its campaign's gate queue.
	queued bool
}

// maxUnitMillis caps the times that a delivery states, because a worker's clock is not trusted.
const maxUnitMillis = int64(7 * 24 * time.Hour / time.Millisecond)

// Staged records that a delivery is safely queued for the gates.
func (l *Leader) Staged(s *state.State, d *Delivery, now time.Time) {
	l.RecordMeter(s, d.Meter)
	if sess := l.sessions[d.Session]; sess != nil {
		if _, wasLeased := sess.leased[d.Unit]; wasLeased { // not a redelivery
			sess.loading += min(d.Loading, maxUnitMillis)
			l.endStagingWait(sess)
		}
		delete(sess.leased, d.Unit)
		sess.judging[d.Unit] = true
	}

	l.schedule.Loaded(l.generatorOf(d.Unit.Campaign), d.Loading)
	l.schedule.Staged(d.Unit, d.Worker, d.Millis, now)
	if info := l.campaignInfos[d.Unit.Campaign]; info != nil {
		info.failureStreak = nil
		info.unitTime = time.Duration(min(d.Millis, maxUnitMillis)) * time.Millisecond
		d.queued = true
		l.countStaged(info, d)
		l.adjustGateQueue(s, info, d.Unit.Count)
		l.limitStaging(d.Unit.Campaign)
	}
}

// dequeue takes a delivery out of its campaign's gate queue.
func (l *Leader) dequeue(s *state.State, d *Delivery) {
	if d.queued {
		d.queued = false
		info := l.campaignInfos[d.Unit.Campaign]
		info.staging.bytes -= d.size()
		l.adjustGateQueue(s, info, -d.Unit.Count)
	}
}

// Settled records that no index of a delivery is open any more, so it can skip the gates.
func (l *Leader) Settled(s *state.State, d *Delivery, status loop.Standing, now time.Time) {
	l.RecordMeter(s, d.Meter) // wasted work is still charged
	if sess := l.sessions[d.Session]; sess != nil {
		delete(sess.leased, d.Unit)
	}

	l.schedule.Settled(d.Unit, d.Worker, now)
	l.dropRedeliveryState(d)
	l.offerUnit(s, d.Unit, status, noWorker, now)
	l.wants.Dispatch = true
}

// Committed records the result of committing a delivery. Its rejected samples are offered to other workers.
func (l *Leader) Committed(s *state.State, d *Delivery, status loop.Standing, now time.Time) {
	committed := status.Fresh - status.Rejected
	took := time.Duration(d.Millis) * time.Millisecond
	if info := l.campaignInfos[d.Unit.Campaign]; info != nil {
		info.throughput.add(committed, took, now)
		info.progress = progress{at: now}
	}

	if sess := l.sessions[d.Session]; sess != nil {
		sess.throughput.add(committed, took, now)
		sess.committed += uint64(committed)
		sess.rejected += uint64(status.Rejected)
		delete(sess.leased, d.Unit) // it may have been leased to the same worker once more
	}

	l.dropRedeliveryState(d)
	l.dequeue(s, d)
	l.resetBreaker(s, d.Unit.Campaign)
	l.schedule.Done(d.Unit, now)
	if committed < d.Unit.Count { // otherwise none of its indices is open
		l.pauseIfUnreadable(s, d)

		// The same log entry may have paused the campaign. If so, suspend leasing before the indices are on offer.
		l.updateLeasing(s, d.Unit.Campaign)
		l.offerUnit(s, d.Unit, status, d.Worker, now)
	}
	l.wants.Dispatch = true
}

// Rejected records that a delivery was rejected as a whole, and why. Its unit is retried on another worker.
func (l *Leader) Rejected(s *state.State, d *Delivery, cause string, now time.Time) {
	l.dequeue(s, d)
	l.dropRedeliveryState(d)
	l.recordFailure(d.Unit, cause, now)
	l.schedule.Failed(d.Unit, d.Worker, now)
	l.wants.Dispatch = true
}

// DeliveryLost records that a delivery's staged bytes are missing, and returns the response for its worker: the unit's
// status if an earlier delivery settled it and the bytes were then deleted, or otherwise Again (C9).
func (l *Leader) DeliveryLost(s *state.State, d *Delivery, now time.Time) loop.Standing {
	l.dropRedeliveryState(d)
	l.dequeue(s, d)
	l.ProbeInconclusive(d.Unit.Campaign) // tells the circuit breaker nothing about the gates
	keeper := noWorker
	if d.Direct { // the worker sends it again, through the leader
		keeper = d.Worker
	}
	l.requeue(s, d.Unit, keeper, now)
	status := s.ClassifyUnit(d.Unit)
	if status.Fresh > 0 && !fault.Planted("answer committed instead of again") {
		return loop.Standing{Again: true}
	}
	return status
}

// InDoubt records that the result of a delivery is unknown, and why (C10). Its worker keeps it and redelivers it.
// If giveUp is true, the worker has retried for too long or keeps too many units, and the caller rejects the
// delivery.
func (l *Leader) InDoubt(s *state.State, d *Delivery, cause error, now time.Time) (giveUp bool) {
	l.endJudging(d)
	l.dequeue(s, d)
	if b := l.breakers[d.Unit.Campaign]; b != nil {
		b.probeFailed(now, &l.options.Timeouts)
	}
	if l.recordUnjudged(s, l.sessions[d.Session], d.Unit, cause, now) {
		return true
	}
	l.requeue(s, d.Unit, d.Worker, now)
	return false
}

// endJudging records that a delivery no longer awaits a verdict.
func (l *Leader) endJudging(d *Delivery) {
	if sess := l.sessions[d.Session]; sess != nil && sess.judging[d.Unit] {
		delete(sess.judging, d.Unit)
		sess.hasVerdict = true
	}
}

// dropRedeliveryState drops the per-unit state that was kept for a redelivery.
func (l *Leader) dropRedeliveryState(d *Delivery) {
	l.endJudging(d)
	if sess := l.sessions[d.Session]; sess != nil {
		delete(sess.kept, d.Unit)
	}
}

// requeue requeues the open indices of a unit whose delivery had no result. If keeper names a connected worker that
// keeps the unit for redelivery, the unit stays leased to it, to avoid paying for duplicate work. A closed campaign
// does not wait for redelivery.
func (l *Leader) requeue(s *state.State, u loop.Unit, keeper string, now time.Time) {
	status := s.ClassifyUnit(u)
	allOpen := status.Fresh == u.Count
	steered, _ := s.Steered(u.Campaign)
	mayKeep := keeper != noWorker && allOpen && steered.To != state.Closed &&
		!fault.Planted("lease to others what a worker keeps")
	if mayKeep && l.schedule.AwaitRedelivery(u, keeper, now) {
		return
	}

	// A partly settled unit is forgotten, and only its open indices are offered again.
	if allOpen {
		l.schedule.Requeue(u, now)
	} else {
		l.schedule.Done(u, now)
	}
	l.offerUnit(s, u, status, noWorker, now)
	l.wants.Dispatch = true
}
