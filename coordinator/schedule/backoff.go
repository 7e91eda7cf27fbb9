package schedule

import "time"

// backoff stops leasing a campaign to a worker that fails its units repeatedly. The per-unit retry delay is not
// enough: a large campaign always has other units, and its priority would occupy the worker indefinitely.
type backoff struct {
	failures int
	until    time.Time
	// declinedUntil is the end of the delay after the worker returned a unit untried.
	declinedUntil time.Time
}

const (
	// freeFailures is the number of consecutive failures per worker and campaign before backoff starts.
	freeFailures = 2
	// failingShare limits a worker to spending 1/failingShare of its time on a campaign that it keeps failing.
	failingShare = 5
)

// recordFailure records that w has failed a lease, and extends its backoff.
func (s *Schedule) recordFailure(w *worker, l *lease) {
	c := l.track.campaign
	if w.backoffs == nil {
		w.backoffs = make(map[string]backoff)
	}

	b := w.backoffs[c.name]
	b.failures++
	if b.failures > freeFailures {
		// The delay doubles with each failure (the shift is capped against overflow). It is at least long enough to
		// keep the time spent on the failed unit within 1/failingShare, up to FirstLease.
		delay := min(s.options.MaxDelay, s.options.MinDelay<<min(b.failures-freeFailures-1, 20))
		if l.hasStarted() {
			delay = max(delay, min((failingShare-1)*s.now.Sub(l.startedAt), s.options.FirstLease))
		}
		b.until = s.now.Add(delay)
	}
	w.backoffs[c.name] = b
}

// decline records that w has returned a lease untried. A worker with recent failures does so while its generator is in
// backoff, and leasing it the same unit again at once would block all its other work.
func (s *Schedule) decline(w *worker, l *lease) {
	if w != nil && len(w.backoffs) > 0 {
		b := w.backoffs[l.track.campaign.name]
		b.declinedUntil = s.now.Add(s.options.MinDelay)
		w.backoffs[l.track.campaign.name] = b
	}
}

// inBackoff reports whether w is in backoff for a campaign. The last few samples are exempt: their retry delays
// suffice, and a poison sample should be found quickly.
func (s *Schedule) inBackoff(w *worker, c *campaignState) bool {
	if len(w.backoffs) == 0 {
		return false
	}

	b := w.backoffs[c.name]
	until := b.declinedUntil
	if c.pending > fewRemaining && b.until.After(until) {
		until = b.until
	}
	if !until.After(s.now) {
		return false
	}

	s.wakeAt(until)
	return true
}

// ResetBackoff clears every worker's backoff for a campaign.
func (s *Schedule) ResetBackoff(campaign string) {
	for _, w := range s.joined {
		delete(w.backoffs, campaign)
	}
	s.allPolled = false
}

// wakeAt schedules a poll of the waiting workers no later than at.
func (s *Schedule) wakeAt(at time.Time) {
	if s.wakeup.IsZero() || at.Before(s.wakeup) {
		s.wakeup = at
	}
}
