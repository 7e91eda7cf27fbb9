package schedule

import (
	"math"
	"slices"
	"time"

	"hone/internal/fault"
	"hone/loop"
)

// This file implements speculative execution. A helper is leased a backup of samples that a straggler is late with or
// has not started, from a campaign in its tail (one with no pending samples). The first delivery wins, because state
// accepts each sample name once (C10). The original lease is not revoked, but the backup's indices are in flight under
// the backup from then on, so a sample is leased to at most two workers. There are two policies:
//
//	policy           speculateIdle        speculateInsteadOf
//	the helper has   no other work        work for a rival campaign
//	it helps with    any candidate        overdue ones, of campaigns ordered before the rival
//	loads a model    if nobody else can   never
//	shared among     the idle slots       the workers that are on time
//	smallest piece   minUnitMillis        minHelpMillis
//
// The candidates come from the fleetView (see tail.go), a cached summary of the leases in flight.

// speculateIdle grants a backup to a worker that has no other work, or returns nil.
func (s *Schedule) speculateIdle(w *worker) *lease {
	view := s.viewFleet()
	for i := range view.groups {
		group := &view.groups[i]
		if !w.eligible.has(group.gen) {
			continue
		}

		if group.needsLoadOn(w) {
			idleWorkerHasItLoaded := view.idleSlots(group.gen).ready > 0
			someoneRunsItOnTime := len(view.speeds[group.rateKey]) > 0
			if idleWorkerHasItLoaded || someoneRunsItOnTime {
				continue
			}
		}
		if l := s.speculateOn(w, group, nil); l != nil {
			return l
		}
	}
	return nil
}

// speculateInsteadOf grants a backup to a worker that could serve rival, or returns nil.
func (s *Schedule) speculateInsteadOf(w *worker, rival *campaignState) *lease {
	view := s.viewFleet()
	for _, i := range view.withOverdue {
		group := &view.groups[i]
		if w.eligible.has(group.gen) && !group.needsLoadOn(w) {
			if l := s.speculateOn(w, group, rival); l != nil {
				return l
			}
		}
	}
	return nil
}

// needsLoadOn reports whether w would have to spend time loading the group's generator.
func (g *candidateGroup) needsLoadOn(w *worker) bool {
	return g.hasLoadTime && !w.hasLoaded(g.gen)
}

// speculateOn searches one group for a lease that w can help with. rival is nil for speculateIdle.
func (s *Schedule) speculateOn(w *worker, group *candidateGroup, rival *campaignState) *lease {
	candidates := &group.candidates
	if rival != nil {
		candidates = &group.overdue
	}

	// Drop the leading entries that no worker can use from the cached view, so that later calls do not scan them.
	for len(*candidates) > 0 && (*candidates)[0].isObsolete() {
		*candidates = (*candidates)[1:]
	}

	p, ok := s.paceOf(w, group.rateKey)
	if !ok || len(*candidates) == 0 {
		return nil
	}

	// Find how many helpers share a straggler's samples, the smallest piece worth leasing, and how long w would take.
	view := &s.fleetView
	helpers := max(1, view.idleSlots(group.gen).slots)
	minSamples := max(uint64(math.Ceil(minUnitMillis/p.perSample)), w.minUnitSize(group.gen))
	if rival != nil { // the helpers have other work too
		helpers = max(1, len(view.speeds[group.rateKey]))
		minSamples = max(minSamples, uint64(math.Ceil(minHelpMillis/p.perSample)))
	}

	startDelay := s.busyTime(w) + fromMillis(s.loadMillis(w, group.gen))
	// finishWithMargin is how long w would take, plus the saving that makes help worthwhile: a quarter, or minSaving.
	finishWithMargin := func(samples uint64) time.Duration {
		duration := startDelay + fromMillis(p.millis(samples))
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

		if candidate.isObsolete() || !s.canHelp(w, l, rival) {
			continue
		}
		t := l.track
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
		l.hasNothingLeft = inFlight == 0
		overlaps := func(own *lease) bool {
			return own.track == t && own.unit.First < l.end() && l.unit.First < own.end()
		}
		if l.hasNothingLeft || slices.ContainsFunc(w.leases, overlaps) {
			continue
		}

		perHelper := (inFlight + uint64(helpers) - 1) / uint64(helpers) // rounded up
		piece := min(inFlight, max(minSamples, perHelper, t.block))
		if finishWithMargin(piece) >= remaining {
			continue
		}

		return s.grantBackup(w, l, first, piece)
	}

	return nil
}

// canHelp reports whether w may run a backup of a lease: another worker is still generating it, and its campaign is in
// its tail, may be served by w, and comes before the rival, if there is one.
func (s *Schedule) canHelp(w *worker, l *lease, rival *campaignState) bool {
	if l.worker == w || l.redelivering || l.worker.uploadingUntil.After(s.now) {
		return false
	}
	c := l.track.campaign
	return c.pending == 0 && w.supports(l.track) && !c.suspended() && (rival == nil || c.before(rival))
}

// grantBackup leases w up to count consecutive indices of l, from first until one belongs to another lease. The backup
// inherits l's failure count.
func (s *Schedule) grantBackup(w *worker, l *lease, first, count uint64) *lease {
	_, limit, _ := l.track.inFlight.nextRun(first, l.end(), l.track.blockEnd(first, count)-first)
	end := first
	for end < limit && l.holds(end) {
		end++
	}
	backup := s.grant(w, l.track, first, end, l.fails)
	backup.backupFor = l.workerName
	return backup
}

// maybeSpeculate grants w a speculative lease if that is better than serving q, which is nil if there is no other
// work. It also schedules the next poll of idle workers.
func (s *Schedule) maybeSpeculate(w *worker, q *queue) *lease {
	if s.options.NoSpeculation || fault.Planted("wait for ever for who is slow") {
		return nil
	}

	if q != nil {
		// Other work yields only to an overdue unit of another campaign that is in its tail.
		if len(s.campaigns) == 1 || !s.inTail || len(s.viewFleet().withOverdue) == 0 {
			return nil
		}
		return s.speculateInsteadOf(w, q.track.campaign)
	}

	l := s.speculateIdle(w)
	if l == nil && s.fleetView.busy {
		s.wakeAt(s.now.Add(max(minPollInterval, time.Duration(len(s.joined))*pollPerWorker)))
	}
	return l
}

// busyTime estimates how long a worker needs to finish its leases.
func (s *Schedule) busyTime(w *worker) (remaining time.Duration) {
	for _, l := range w.leases {
		if p, ok := s.paceOf(w, l.track.rateKey); ok {
			duration := fromMillis(p.millis(uint64(l.unit.Count)))
			if l.hasStarted() {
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
		return l.backupFor
	}
	return ""
}
