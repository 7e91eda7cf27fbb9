package leader

import (
	"cmp"
	"errors"
	"time"

	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/loop"
)

// Patience holds the timeouts and backoff for deliveries that cannot be judged and for failing generators. The zero
// value selects the defaults.
type Patience struct {
	// FirstPause and LongestPause bound the exponential backoff for which a campaign's circuit breaker stays open.
	// Defaults 30 s and 1 h.
	FirstPause, LongestPause time.Duration
	// Between is the minimum time from the result of one probe delivery to the next probe. Default 1 min.
	Between time.Duration
	// Keep is how long a worker keeps a unit that cannot be judged while others can. The unit is then regenerated,
	// since its bytes may be the cause. Default 15 min.
	Keep time.Duration
	// Failing is how long a generator may fail every unit before its campaign is paused. Default 10 min.
	Failing time.Duration
}

// OrDefault returns p with its zero fields set to the defaults.
func (p Patience) OrDefault() Patience {
	return Patience{FirstPause: cmp.Or(p.FirstPause, 30*time.Second), LongestPause: cmp.Or(p.LongestPause, time.Hour),
		Between: cmp.Or(p.Between, time.Minute), Keep: cmp.Or(p.Keep, 15*time.Minute), Failing: cmp.Or(p.Failing, 10*time.Minute)}
}

// breaker is a circuit breaker for a campaign whose samples cannot be judged, because a gate fails or the lake is
// unavailable. Without it, workers would fill up with kept units and take no more work of any campaign.
type breaker struct {
	// row counts the consecutive units that could not be judged.
	row int
	// open is when the open period ends; zero while the breaker is closed. pause is its length, which doubles.
	open  time.Time
	pause time.Duration
	// trying is when the outstanding probe was sent, and next when another may be. A probe is a delivery that tests
	// whether the gates have recovered.
	trying, next time.Time
}

// tripThreshold is the number of consecutive unjudged units that opens the breaker.
const tripThreshold = 8

// MaxKept is the number of unjudged units that a worker may keep: few enough to leave space for other work, but as
// many as it may have finished when it learns of the first failure.
func MaxKept(slots int) int { return 30 + 3*slots }

// recordUnjudged records that a unit could not be judged, and why. It reports whether the worker has kept the unit for
// too long, or keeps too many.
func (l *Leader) recordUnjudged(s *state.State, from *session, u loop.Unit, why error, now time.Time) (hopeless bool) {
	campaign := u.Campaign
	l.recordFailure(u, why.Error(), now)
	l.recordExhausted(campaign, why.Error())
	b := l.breakers[campaign]
	if b == nil {
		b = new(breaker)
		l.breakers[campaign] = b
	}
	if from == nil || from.kept[u].IsZero() || b.pause > 0 {
		b.row++
	}
	if b.row >= tripThreshold && b.open.IsZero() && !fault.Planted("go on making what cannot be judged") {
		b.trip(now, &l.o.Patience)
		l.updateLeasing(s, campaign)
	}
	return b.keeps(from, u, now, &l.o.Patience)
}

// trip opens the breaker, for twice as long as the last time.
func (b *breaker) trip(now time.Time, p *Patience) {
	b.pause = min(max(2*b.pause, p.FirstPause), p.LongestPause)
	b.open = now.Add(b.pause)
	if soon := now.Add(min(b.pause, p.Between)); b.next.Before(soon) {
		b.next = soon
	}
}

// keeps records that a worker keeps a unit for redelivery, or reports that it should give the unit up.
func (b *breaker) keeps(from *session, u loop.Unit, now time.Time, p *Patience) (hopeless bool) {
	if from == nil {
		return false
	}
	if since, known := from.kept[u]; known {
		// While no other unit can be judged either, the worker is not the cause.
		return now.Sub(since) >= p.Keep && b.row < tripThreshold-1
	}
	if len(from.kept) >= MaxKept(from.worker.Slots) {
		// While the gates are being probed, wait for the result.
		return b.pause == 0 || !b.open.IsZero()
	}
	if from.kept == nil {
		from.kept = make(map[loop.Unit]time.Time)
	}
	from.kept[u] = now
	return false
}

// Unstaged records that a unit's bytes could not be staged, and why. Its worker keeps the unit and uploads it again.
func (l *Leader) Unstaged(s *state.State, worker string, u loop.Unit, why error, now time.Time) {
	if from := l.workers[worker]; from != nil {
		l.schedule.Brings(worker, now)
		l.recordUnjudged(s, from, u, why, now)
	}
}

// resetBreaker closes a campaign's breaker after a delivery was judged.
func (l *Leader) resetBreaker(s *state.State, campaign string) {
	if b := l.breakers[campaign]; b != nil {
		delete(l.breakers, campaign)
		if !b.open.IsZero() {
			l.updateLeasing(s, campaign)
		}
	}
}

// probeFailed records that the gates could not judge a probe. A hanging gate blocks other deliveries, so probes may
// take at most a fifth of the time.
func (b *breaker) probeFailed(now time.Time, p *Patience) {
	if !b.trying.IsZero() {
		b.trying, b.next = time.Time{}, now.Add(max(p.Between, 4*now.Sub(b.trying)))
	}
}

// Tries reports whether a campaign's delivery may go to the gates now. Once the breaker has tripped, only occasional
// probes may. For the other deliveries the caller calls Spared, so that they do not block other campaigns.
func (l *Leader) Tries(campaign string, now time.Time) bool {
	b := l.breakers[campaign]
	return b == nil || b.pause == 0 || b.startProbe(now)
}

// startProbe reports whether a probe may be sent now, and records it. No probe starts once the open period is over,
// because newly leased units would find the gates busy.
func (b *breaker) startProbe(now time.Time) bool {
	if !b.trying.IsZero() || now.Before(b.next) || !b.open.IsZero() && !now.Before(b.open) {
		return false
	}
	b.trying = now
	return true
}

// Spared records that the breaker kept a delivery from the gates, and returns the gates' last error. Otherwise it is
// like Unknown.
func (l *Leader) Spared(s *state.State, d *Delivery, now time.Time) (hopeless bool, why error) {
	l.dequeue(s, d)
	why = errors.New(l.failures[d.Unit.Campaign].problem)
	if b := l.breakers[d.Unit.Campaign]; b != nil && b.keeps(l.sessions[d.Session], d.Unit, now, &l.o.Patience) {
		return true, why
	}
	l.giveBack(s, d.Unit, d.Worker, now)
	return false, why
}

// GateLoading records that a delivery must wait for a gate to load its references. That is no failure: the worker keeps
// the unit without a time limit, and every redelivery goes to the gates. Leasing stops until one of them is committed,
// so that workers stay free for other campaigns.
func (l *Leader) GateLoading(s *state.State, d *Delivery, why error, now time.Time) {
	campaign := d.Unit.Campaign
	l.endJudging(d)
	l.dequeue(s, d)
	l.failures[campaign] = failure{d.Unit, why.Error()}
	l.breakers[campaign] = &breaker{open: now.Add(l.o.Patience.FirstPause)}
	l.updateLeasing(s, campaign)
	l.giveBack(s, d.Unit, d.Worker, now)
}

// Inconclusive records that a probe did not show whether the gates work, so another may be sent at once.
func (l *Leader) Inconclusive(campaign string) {
	if b := l.breakers[campaign]; b != nil {
		b.trying, b.next = time.Time{}, time.Time{}
	}
}

// retry resumes leasing for campaigns whose open period is over (half-open): one more failure trips the breaker again.
func (l *Leader) retry(s *state.State, now time.Time) {
	for campaign, b := range l.breakers {
		if b.closes(now) {
			l.updateLeasing(s, campaign)
		}
	}
}

// closes half-opens the breaker and returns true if the open period is over and a probe could be sent at once.
func (b *breaker) closes(now time.Time) bool {
	if b.open.IsZero() || now.Before(b.open) || !b.trying.IsZero() {
		return false
	}
	if now.Before(b.next) {
		b.open = b.next
		return false
	}
	b.row, b.open = tripThreshold-1, time.Time{}
	return true
}

// breakerOpen reports whether a campaign's circuit breaker is open.
func (l *Leader) breakerOpen(campaign string) bool {
	b := l.breakers[campaign]
	return b != nil && !b.open.IsZero()
}
