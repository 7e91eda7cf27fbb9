package schedule

import (
	"math"
	"slices"
	"time"

	"hone/internal/fault"
	"hone/loop"
)

// speculate implements speculative execution. It leases w samples that a straggler is late with or has not started,
// from a campaign with no pending samples, split evenly over the idle workers. The first delivery wins, because state
// accepts each sample name once (C10). A sample is leased to at most two workers, and the original lease is not
// revoked. If rival is not nil, w could serve that campaign instead, and only overdue units of campaigns ordered before
// it qualify.
//
// The search uses the fleet view, a cached summary of the leases in flight. It has a lagging group for each generator
// and settings, whose candidates are the leases worth helping, those that will finish last first. A campaign is in its
// tail when it has no pending samples.
func (s *Schedule) speculate(w *worker, rival *campaignState) *lease {
	if fault.Planted("wait for ever for who is slow") {
		return nil
	}

	view := s.viewFleet()

	// A worker that has other work does not load a model to help.
	if rival != nil {
		for _, i := range view.withOverdue {
			group := &view.lagging[i]
			if w.eligible.has(group.gen) && !group.needsLoadOn(w) {
				if l := s.speculateOn(w, group, rival); l != nil {
					return l
				}
			}
		}
		return nil
	}

	for i := range view.lagging {
		group := &view.lagging[i]
		if !w.eligible.has(group.gen) {
			continue
		}

		// An idle worker loads a model to help only if no worker is running it on time, and no idle one has it loaded.
		if group.needsLoadOn(w) && len(view.speeds[group.rateKey])+view.idleSlots(group.gen).ready > 0 {
			continue
		}
		if l := s.speculateOn(w, group, nil); l != nil {
			return l
		}
	}
	return nil
}

// needsLoadOn reports whether w would have to spend time loading the group's generator.
func (g *lagging) needsLoadOn(w *worker) bool {
	return g.hasLoadTime && !w.hasLoaded(g.gen)
}

// speculateOn is speculate for one generator and its settings.
func (s *Schedule) speculateOn(w *worker, group *lagging, rival *campaignState) *lease {
	candidates := &group.candidates
	if rival != nil {
		candidates = &group.overdue
	}

	// Drop the leading entries that no worker can use from the cached view, so that later calls do not scan them.
	for len(*candidates) > 0 && (*candidates)[0].isObsolete() {
		*candidates = (*candidates)[1:]
	}

	perSample, ok := s.perSample(w, group.rateKey)
	if !ok || len(*candidates) == 0 {
		return nil
	}

	// Find how many helpers share a straggler's samples, the smallest piece worth leasing, and how long w would take.
	view := &s.fleetView
	helpers := max(1, view.idleSlots(group.gen).slots)
	minSamples := max(uint64(math.Ceil(minUnitMillis/perSample)), w.minUnitSize(group.gen))
	if rival != nil { // the helpers have other work too
		helpers = max(1, len(view.speeds[group.rateKey]))
		minSamples = max(minSamples, uint64(math.Ceil(minHelpMillis/perSample)))
	}

	startDelay := s.busyTime(w) + fromMillis(s.loadMillis(w, group.gen))
	// finishWithMargin is how long w would take, plus the saving that makes help worthwhile: a quarter, or minSaving.
	finishWithMargin := func(samples uint64) time.Duration {
		duration := startDelay + fromMillis(perSample*float64(samples))
		return duration + max(duration/4, minSaving)
	}

	// The search is bounded, because it runs on the request path. A try examines a candidate's samples in detail.
	const maxCandidates, maxTries = 64, 8
	tries := 0
	for _, candidate := range (*candidates)[:min(len(*candidates), maxCandidates)] {
		l := candidate.lease
		remaining := candidate.remaining - s.now.Sub(view.at)
		if finishWithMargin(minSamples) >= remaining || tries == maxTries {
			break // later entries finish even sooner
		}

		// Skip leases that need no help from w.
		if candidate.isObsolete() || l.worker == w || l.redelivering || l.worker.uploadingUntil.After(s.now) {
			continue
		}

		// Skip campaigns that are not in their tail, that w may not serve, or that do not come before the rival.
		t := l.track
		if t.campaign.pending > 0 || !w.supports(t) || t.campaign.suspended() {
			continue
		}
		if rival != nil && !t.campaign.before(rival) {
			continue
		}

		tries++

		// Count the samples that are still in flight under the lease, and find the first.
		inFlight := uint64(0)
		first := uint64(0)
		l.eachRunInFlight(func(from, to uint64) {
			if inFlight == 0 {
				first = from
			}
			inFlight += to - from
		})

		// If none is left, later searches can skip the lease. Nor does w help with a range that it already has.
		l.speculated = inFlight == 0
		overlaps := func(own *lease) bool {
			return own.track == t && own.unit.First < l.end() && l.unit.First < own.end()
		}
		if l.speculated || slices.ContainsFunc(w.leases, overlaps) {
			continue
		}

		perHelper := (inFlight + uint64(helpers) - 1) / uint64(helpers) // rounded up
		piece := min(inFlight, max(minSamples, perHelper))
		if finishWithMargin(piece) >= remaining {
			continue
		}

		// Cut the piece from the first of them, and end it where an index belongs to another lease.
		_, end, _ := t.inFlight.nextRun(first, l.end(), piece)
		for i := first; i < end; i++ {
			if !l.holds(i) {
				end = i
			}
		}
		// The backup inherits the failure count of the lease.
		backup := s.grant(w, t, first, end, l.fails)
		backup.straggler = l.workerName
		return backup
	}

	return nil
}

// maybeSpeculate grants w a speculative lease if that is better than serving q, which is nil if there is no other
// work. It also schedules the next poll of idle workers.
func (s *Schedule) maybeSpeculate(w *worker, q *queue) *lease {
	if s.options.NoSpeculation {
		return nil
	}

	if q != nil {
		// Other work yields only to an overdue unit of another campaign that is in its tail.
		if len(s.campaigns) == 1 || !s.inTail || len(s.viewFleet().withOverdue) == 0 {
			return nil
		}
		return s.speculate(w, q.track.campaign)
	}

	l := s.speculate(w, nil)
	if l == nil && s.fleetView.busy {
		s.wakeAt(s.now.Add(max(minPollInterval, time.Duration(len(s.joined))*pollPerWorker)))
	}
	return l
}

// busyTime estimates how long a worker needs to finish its leases.
func (s *Schedule) busyTime(w *worker) (remaining time.Duration) {
	for _, l := range w.leases {
		if perSample, ok := s.perSample(w, l.track.rateKey); ok {
			duration := fromMillis(perSample * float64(l.unit.Count))
			if !l.startedAt.IsZero() {
				duration = max(0, duration-s.now.Sub(l.startedAt))
			}
			remaining += duration
		}
	}
	return remaining / time.Duration(w.slots)
}

const (
	// minHelpMillis is the minimum duration of a speculative unit, in milliseconds, for a worker that has other work.
	minHelpMillis = 5000
	// minSaving is the minimum time that speculative execution must save.
	minSaving = time.Second / 2
	// minPollInterval is the minimum interval between polls of idle workers while others are busy. The interval grows
	// by pollPerWorker for each worker, because a poll visits all of them.
	minPollInterval = 250 * time.Millisecond
	pollPerWorker   = 200 * time.Microsecond
)

// Straggler returns the straggler whose unit the worker is executing speculatively, or "" for a normal lease.
func (s *Schedule) Straggler(u loop.Unit, worker string) string {
	for _, l := range s.leasesOf(u, worker) {
		return l.straggler
	}
	return ""
}
