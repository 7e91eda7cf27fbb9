package leader

import (
	"cmp"
	"errors"
	"time"

	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/internal/fulldisk"
	"hone/loop"
)

// Timeouts holds the timeouts and backoff for deliveries that cannot be judged and for failing generators. The zero
// value selects the defaults.
type Timeouts struct {
	// MinBackoff and MaxBackoff bound the exponential backoff for which a campaign's circuit breaker stays open.
	// Defaults 30 s and 1 h.
	MinBackoff, MaxBackoff time.Duration
	// ProbeInterval is the minimum time from the result of one probe delivery to the next probe. Default 1 min.
	ProbeInterval time.Duration
	// KeepTimeout is how long a worker keeps a unit that cannot be judged while others can. The unit is then
	// regenerated, since its bytes may be the cause. Default 15 min.
	KeepTimeout time.Duration
	// FailureTimeout is how long a generator may fail every unit before its campaign is paused. Default 10 min.
	FailureTimeout time.Duration
}

// OrDefault returns p with its zero fields set to the defaults.
func (p Timeouts) OrDefault() Timeouts {
	return Timeouts{
		MinBackoff:     cmp.Or(p.MinBackoff, 30*time.Second),
		MaxBackoff:     cmp.Or(p.MaxBackoff, time.Hour),
		ProbeInterval:  cmp.Or(p.ProbeInterval, time.Minute),
		KeepTimeout:    cmp.Or(p.KeepTimeout, 15*time.Minute),
		FailureTimeout: cmp.Or(p.FailureTimeout, 10*time.Minute),
	}
}

// breaker is a circuit breaker for a campaign whose samples cannot be judged, because a gate fails or the lake is
// unavailable. A worker keeps each unit that could not be judged, to deliver it again. Without the breaker, workers
// would fill up with such kept units, and take no more work of any campaign. The breaker has four states:
//
//	state         isOpen  hasTripped  leasing    to the gates    next state
//	closed        no      no          yes        every delivery  open, after tripThreshold consecutive failures
//	open          yes     yes         suspended  only probes     half-open, at openUntil
//	half-open     no      yes         yes        only probes     open, after one failure
//	gate loading  yes     no          suspended  every delivery  closed, at openUntil, but one failure opens it
//
// In every state, a committed delivery deletes the breaker, which closes it.
type breaker struct {
	// consecutiveFailures counts the consecutive units that could not be judged.
	consecutiveFailures int
	// openUntil is when the open period ends, if isOpen. backoff is its length, which doubles.
	openUntil time.Time
	backoff   time.Duration
	// probeStarted is when the outstanding probe was sent, and nextProbe when another may be. A probe is a delivery
	// that tests whether the gates have recovered.
	probeStarted, nextProbe time.Time
	// storageFailed means that the latest failure was a full disk or an absent bucket.
	storageFailed bool
}

func (b *breaker) isOpen() bool     { return !b.openUntil.IsZero() }
func (b *breaker) hasTripped() bool { return b.backoff > 0 }

// tripThreshold is the number of consecutive unjudged units that opens the breaker.
const tripThreshold = 8

// aboutToTrip is the count with which a half-open breaker starts: one more failure opens it.
const aboutToTrip = tripThreshold - 1

// MaxKept is the number of unjudged units that a worker may keep: few enough to leave space for other work, but as
// many as it may have finished when it learns of the first failure.
func MaxKept(slots int) int { return 30 + 3*slots }

// recordUnjudged records that a unit could not be judged, and why. It reports whether the worker has kept the unit for
// too long, or keeps too many.
func (l *Leader) recordUnjudged(
	s *state.State, sess *session, u loop.Unit, cause error, now time.Time,
) (giveUp bool) {
	campaign := u.Campaign
	l.recordFailure(u, cause.Error(), now)
	l.pauseIfUserMustAct(campaign, cause.Error())
	b := l.breakers[campaign]
	if b == nil {
		b = new(breaker)
		l.breakers[campaign] = b
	}

	b.storageFailed = isStorageFailure(cause.Error())

	// A redelivery of a kept unit counts as another failure only after the breaker has tripped.
	isRedelivery := sess != nil && !sess.kept[u].IsZero()
	if !isRedelivery || b.hasTripped() {
		b.consecutiveFailures++
	}

	if b.consecutiveFailures >= tripThreshold && !b.isOpen() &&
		!fault.Planted("go on making what cannot be judged") {
		b.trip(now, &l.options.Timeouts)
		l.updateLeasing(s, campaign)
	}
	return b.recordKept(sess, u, now, &l.options.Timeouts)
}

// trip opens the breaker, for twice as long as the last time.
func (b *breaker) trip(now time.Time, timeouts *Timeouts) {
	b.backoff = min(max(2*b.backoff, timeouts.MinBackoff), timeouts.MaxBackoff)
	b.openUntil = now.Add(b.backoff)
	if earliestProbe := now.Add(min(b.backoff, timeouts.ProbeInterval)); b.nextProbe.Before(earliestProbe) {
		b.nextProbe = earliestProbe
	}
}

// recordKept records that a worker keeps a unit for redelivery, or reports that it should give the unit up.
func (b *breaker) recordKept(sess *session, u loop.Unit, now time.Time, timeouts *Timeouts) (giveUp bool) {
	if sess == nil {
		return false
	}

	// While the storage fails, no unit is the cause, and other work could not be stored either (C19).
	if since, known := sess.kept[u]; known {
		// If other units cannot be judged either, this unit is not the cause.
		keptTooLong := now.Sub(since) >= timeouts.KeepTimeout
		return keptTooLong && b.consecutiveFailures < aboutToTrip && !b.storageFailed
	}

	if len(sess.kept) >= MaxKept(sess.worker.Slots) && !b.storageFailed {
		// The worker keeps too many. But while the breaker is half-open the gates are being probed, so wait for the
		// result.
		halfOpen := b.hasTripped() && !b.isOpen()
		return !halfOpen
	}

	if sess.kept == nil {
		sess.kept = make(map[loop.Unit]time.Time)
	}
	sess.kept[u] = now
	return false
}

// StagingFailed records that a unit's bytes could not be staged, and why. Its worker keeps the unit and uploads it
// again.
func (l *Leader) StagingFailed(s *state.State, worker string, u loop.Unit, cause error, now time.Time) {
	sess := l.workers[worker]
	if sess == nil {
		return
	}

	l.schedule.Uploading(worker, now)
	if fulldisk.Is(cause) { // the gates make room, so the breaker must not keep deliveries from them
		sess.disk.stagingFullUntil = now.Add(stagingFullTTL)
		return
	}
	l.recordUnjudged(s, sess, u, cause, now)
}

// resetBreaker closes a campaign's breaker after a delivery was judged.
func (l *Leader) resetBreaker(s *state.State, campaign string) {
	if b := l.breakers[campaign]; b != nil {
		delete(l.breakers, campaign)
		if b.isOpen() {
			l.updateLeasing(s, campaign)
		}
	}
}

// probeFailed records that the gates could not judge a probe. A hanging gate blocks other deliveries, so probes may
// take at most a fifth of the time: the pause is at least four times as long as the probe took.
func (b *breaker) probeFailed(now time.Time, timeouts *Timeouts) {
	if !b.probeStarted.IsZero() {
		b.nextProbe = now.Add(max(timeouts.ProbeInterval, 4*now.Sub(b.probeStarted)))
		b.probeStarted = time.Time{}
	}
}

// BreakerAllows reports whether a campaign's delivery may go to the gates now. Once the breaker has tripped, only
// occasional probes may, and a true result starts one. For the other deliveries the caller calls ShortCircuited, so
// that they do not block other campaigns.
func (l *Leader) BreakerAllows(campaign string, now time.Time) bool {
	b := l.breakers[campaign]
	return b == nil || !b.hasTripped() || b.startProbe(now)
}

// startProbe reports whether a probe may be sent now, and records it. No probe starts once the open period is over,
// because newly leased units would find the gates busy.
func (b *breaker) startProbe(now time.Time) bool {
	openPeriodIsOver := b.isOpen() && !now.Before(b.openUntil)
	if !b.probeStarted.IsZero() || now.Before(b.nextProbe) || openPeriodIsOver {
		return false
	}
	b.probeStarted = now
	return true
}

// ShortCircuited records that the breaker kept a delivery from the gates, and returns the gates' last error. As with
// [Leader.InDoubt], the worker keeps the unit for redelivery, unless giveUp is true.
func (l *Leader) ShortCircuited(s *state.State, d *Delivery, now time.Time) (giveUp bool, cause error) {
	l.dequeue(s, d)
	cause = errors.New(l.failures[d.Unit.Campaign].problem)
	b := l.breakers[d.Unit.Campaign]
	if b != nil && b.recordKept(l.sessions[d.Session], d.Unit, now, &l.options.Timeouts) {
		return true, cause
	}
	l.requeue(s, d.Unit, d.Worker, now)
	return false, cause
}

// GateLoading records that a delivery must wait for a gate to load its references. That is no failure: the worker keeps
// the unit without a time limit, and every redelivery goes to the gates. Leasing stops until one of them is committed,
// or until MinBackoff passes without another call, so that workers stay free for other campaigns.
func (l *Leader) GateLoading(s *state.State, d *Delivery, cause error, now time.Time) {
	campaign := d.Unit.Campaign
	l.endJudging(d)
	l.dequeue(s, d)
	l.failures[campaign] = failure{unit: d.Unit, problem: cause.Error(), loading: true}
	l.breakers[campaign] = &breaker{openUntil: now.Add(l.options.Timeouts.MinBackoff)}
	l.updateLeasing(s, campaign)
	l.requeue(s, d.Unit, d.Worker, now)
}

// ProbeInconclusive records that a probe did not show whether the gates work, so another may be sent at once.
func (l *Leader) ProbeInconclusive(campaign string) {
	if b := l.breakers[campaign]; b != nil {
		b.probeStarted = time.Time{}
		b.nextProbe = time.Time{}
	}
}

// halfOpenBreakers resumes leasing for campaigns whose open period is over (half-open): one more failure trips the
// breaker again.
func (l *Leader) halfOpenBreakers(s *state.State, now time.Time) {
	for campaign, b := range l.breakers {
		if b.tryHalfOpen(now) {
			l.updateLeasing(s, campaign)
		}
	}
}

// tryHalfOpen half-opens the breaker and returns true if the open period is over and a probe could be sent at once.
// If the next probe is not due yet, it extends the open period until then.
func (b *breaker) tryHalfOpen(now time.Time) bool {
	if !b.isOpen() || now.Before(b.openUntil) || !b.probeStarted.IsZero() {
		return false
	}
	if now.Before(b.nextProbe) {
		b.openUntil = b.nextProbe
		return false
	}
	b.consecutiveFailures = aboutToTrip
	b.openUntil = time.Time{}
	return true
}

// breakerOpen reports whether a campaign's circuit breaker is open.
func (l *Leader) breakerOpen(campaign string) bool {
	b := l.breakers[campaign]
	return b != nil && b.isOpen()
}
