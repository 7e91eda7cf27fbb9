package schedule

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// This file sizes the units at the tail of a campaign: its last samples, when too few are pending to keep every worker
// busy. tailUnitSize divides them in proportion to the workers' speeds, so that all finish together. It shares a
// cached snapshot of the workers, the fleetView, with speculative execution (speculate.go).

// fleetView is a recent snapshot of the workers' throughput and stragglers. It is needed at the tail of a campaign,
// where the slowest worker determines the finish time.
type fleetView struct {
	at  time.Time
	seq uint64 // Schedule.seq at the snapshot
	// speeds lists the busy workers that are not overdue, fastest first, by rate key. If it is nil, the view is invalid.
	speeds map[string][]speed
	// idle lists the workers without leases, and idleByGen caches their slot counts per generator.
	idle      []*worker
	idleByGen map[*generator]idle
	// lagging lists the candidates for speculative execution, the leases of campaigns with no pending samples, by
	// generator and settings.
	lagging []lagging
	// withOverdue has the indices of the entries of lagging that have overdue leases.
	withOverdue []int
	// firstCampaign is, per generator, the first campaign in scheduling order that has a lease in lagging.
	firstCampaign map[*generator]*campaignState
	// busy means that some worker has a lease.
	busy bool
}

// lagging holds one generator's candidates for speculative execution, longest expected remaining time first.
type lagging struct {
	rateKey     string
	gen         *generator
	hasLoadTime bool
	candidates  []candidate
	// overdue is the subset of candidates whose workers have exceeded the expected time.
	overdue []candidate
}

// idle counts idle slots, and those of them that have a generator loaded (ready).
type idle struct{ slots, ready int }

// speed is a worker's milliseconds per sample. rate is the total throughput, in samples per millisecond, of all
// workers at least as fast.
type speed struct{ perSample, rate float64 }

// candidate is a lease and its expected remaining time.
type candidate struct {
	lease     *lease
	seq       uint64 // differs from lease.seq if the struct was reused
	remaining time.Duration
}

func longestFirst(a, b candidate) int { return cmp.Compare(b.remaining, a.remaining) }

// isObsolete reports whether the lease has ended or been duplicated since the snapshot.
func (c *candidate) isObsolete() bool {
	ended := c.lease.seq != c.seq || c.lease.worker == nil
	return ended || c.lease.isSpeculative()
}

const (
	// minUnitMillis is the minimum unit duration in milliseconds; below it the overhead outweighs the gain.
	minUnitMillis = 1000
	// shrinkFactor divides the unit size when workers may soon be needed for stragglers.
	shrinkFactor = 3
	// overdue is the multiple of its expected duration after which a unit is a straggler.
	overdue = 1.25
	// crowdedRatio is the number of campaigns per worker from which tails are not split.
	crowdedRatio = 2
	// starvationDelay is the minimum time for which samples are deferred to faster workers.
	starvationDelay = 5 * time.Second
	// viewTTL is the base lifetime of a fleetView, and viewTTLPerWorker the addition for each worker.
	viewTTL          = time.Second
	viewTTLPerWorker = 500 * time.Microsecond
)

// viewTTL returns how long a fleetView stays valid.
func (s *Schedule) viewTTL() time.Duration {
	return viewTTL + time.Duration(len(s.joined))*viewTTLPerWorker
}

// viewFleet returns a snapshot of all workers. Building it takes linear time, so with many workers or leases the cost
// is amortised over many decisions.
func (s *Schedule) viewFleet() *fleetView {
	// The view is reused until it expires, or until the number of decisions since it was built exceeds half the cost of
	// building it. That cost is the number of workers or, if greater, of the unstaged leases beyond minLeasesForIndex
	// per worker. s.deadlines holds all leases, and s.seq grows with every decision.
	cost := max(len(s.joined), len(s.deadlines)-len(s.staged)-minLeasesForIndex*len(s.joined))
	view := &s.fleetView
	if view.speeds != nil && s.seq-view.seq <= uint64(cost/2) && s.now.Sub(view.at) < s.viewTTL() {
		return view
	}

	*view = fleetView{
		at:            s.now,
		seq:           s.seq,
		speeds:        make(map[string][]speed),
		idle:          view.idle[:0],
		idleByGen:     make(map[*generator]idle),
		withOverdue:   view.withOverdue[:0],
		firstCampaign: make(map[*generator]*campaignState),
	}

	groupIndex := make(map[string]int)
	for _, w := range s.joined {
		if len(w.leases) == 0 {
			view.idle = append(view.idle, w)
			continue
		}

		view.busy = true
		if !w.uploadingUntil.After(s.now) {
			s.viewWorker(view, w, groupIndex)
		}
	}

	view.sort()
	return view
}

// viewWorker adds a busy worker to the view: its speed, unless it is overdue, and its candidates for speculative
// execution with their remaining times. groupIndex maps rate keys to the entries of view.lagging.
func (s *Schedule) viewWorker(view *fleetView, w *worker, groupIndex map[string]int) {
	key := "" // the rate key of a lease that the worker has started
	onTime := true
	startedEnd := time.Duration(0) // time until its started leases end

	// Started leases come first, because a queued lease begins only when they end.
	for _, started := range []bool{true, false} {
		for _, l := range w.leases {
			perSample, ok := s.perSample(w, l.track.rateKey)
			hasStarted := !l.startedAt.IsZero()
			if !ok || hasStarted != started {
				continue
			}

			duration := fromMillis(perSample * float64(l.unit.Count))
			remaining := startedEnd + duration
			if started {
				key = l.track.rateKey
				elapsed := s.now.Sub(l.startedAt)
				remaining = duration - elapsed

				// An overdue unit is assumed to need its whole duration again, or half its time so far if that is
				// longer.
				if float64(elapsed) > overdue*float64(duration) {
					onTime = false
					remaining = max(duration, elapsed/2)
				}
				startedEnd = max(startedEnd, remaining)
			}

			// The lease is a candidate for speculative execution if its campaign has nothing pending, and it is
			// neither duplicated, finished, nor a duplicate itself.
			t := l.track
			if t.campaign.pending > 0 || l.isSpeculative() || l.redelivering {
				continue
			}

			at, known := groupIndex[t.rateKey]
			if !known {
				at = len(view.lagging)
				groupIndex[t.rateKey] = at
				view.lagging = append(view.lagging, lagging{
					rateKey:     t.rateKey,
					gen:         t.gen,
					hasLoadTime: s.rates.loadMillis(t.gen.name) > 0,
				})
			}

			if first := view.firstCampaign[t.gen]; first == nil || t.campaign.before(first) {
				view.firstCampaign[t.gen] = t.campaign
			}

			group := &view.lagging[at]
			entry := candidate{lease: l, seq: l.seq, remaining: remaining}
			group.candidates = append(group.candidates, entry)
			if !onTime {
				group.overdue = append(group.overdue, entry)
			}
		}
	}

	if perSample, ok := s.perSample(w, key); ok && onTime {
		view.speeds[key] = append(view.speeds[key], speed{perSample, float64(w.slots) / perSample})
	}
}

// sort puts the lists of a new view into their documented order.
func (v *fleetView) sort() {
	// Sort the speeds, fastest first, and make their rates cumulative.
	for _, speeds := range v.speeds {
		slices.SortStableFunc(speeds, func(a, b speed) int { return cmp.Compare(a.perSample, b.perSample) })
		sum := 0.0
		for i := range speeds {
			sum += speeds[i].rate
			speeds[i].rate = sum
		}
	}

	slices.SortFunc(v.lagging, func(a, b lagging) int { return cmp.Compare(a.rateKey, b.rateKey) })
	for i, group := range v.lagging {
		slices.SortStableFunc(group.candidates, longestFirst)
		slices.SortStableFunc(group.overdue, longestFirst)
		if len(group.overdue) > 0 {
			v.withOverdue = append(v.withOverdue, i)
		}
	}
}

// idleSlots counts the idle slots that are eligible for a generator, and how many of them have it loaded.
func (v *fleetView) idleSlots(g *generator) idle {
	count, known := v.idleByGen[g]
	if !known {
		for _, w := range v.idle {
			if w.eligible.has(g) {
				count.slots += w.slots
				if w.hasLoaded(g) {
					count.ready += w.slots
				}
			}
		}
		v.idleByGen[g] = count
	}
	return count
}

// rate returns the total throughput, in samples per millisecond, of the workers that need less than perSample.
func (v *fleetView) rate(key string, perSample float64) float64 {
	speeds := v.speeds[key]
	n, _ := slices.BinarySearchFunc(speeds, perSample, func(m speed, perSample float64) int {
		return cmp.Compare(m.perSample, perSample)
	})
	if n == 0 {
		return 0
	}
	return speeds[n-1].rate
}

// tailUnitSize returns how many samples of a track a worker gets, at most size. At the tail of a campaign all workers
// should finish together, so units shrink, and a worker gets nothing if it already has its share or others would finish
// sooner. With far more campaigns than workers, each worker serves a different campaign and splitting does not pay.
func (s *Schedule) tailUnitSize(w *worker, q *queue, size uint64) uint64 {
	t := q.track
	pending := t.campaign.pending
	workers := uint64(t.gen.eligible)

	// Tails are not split if speculation is off, if there is no other worker, or if the generator is crowded.

	if s.options.NoSpeculation || workers <= 1 || uint64(t.gen.backlog.count()) >= crowdedRatio*workers {
		return size
	}

	// The campaign is not in its tail while there are two full units for every worker, or for every planned slot.
	if pending >= 2*size*workers || (t.campaign.planned && pending >= 2*size*t.gen.plannedSlots()) {
		return size
	}

	perSample, hasEstimate := s.perSample(w, t.rateKey)

	// Count the samples of this campaign that the worker has yet to generate.
	unfinished := uint64(0)
	for _, l := range w.leases {
		if l.track.campaign == t.campaign {
			count := uint64(l.unit.Count)
			unfinished += count
			if hasEstimate && !l.startedAt.IsZero() {
				elapsedMillis := float64(s.now.Sub(l.startedAt).Milliseconds())
				unfinished -= min(count, uint64(elapsedMillis/perSample))
			}
		}
	}

	// share is the worker's part of the campaign's remaining samples, and minSamples its smallest worthwhile unit.
	minSamples := w.minUnitSize(t.gen)
	share := uint64(0)
	if !hasEstimate { // split evenly, rounding up
		share = (pending + t.campaign.inFlight + workers - 1) / workers
	} else {
		view := s.viewFleet()
		minSamples = max(minSamples, uint64(math.Ceil(minUnitMillis/perSample)))
		loading := s.loadMillis(w, t.gen)

		free := s.idleSlotsForQueue(view, q)
		idleSlots := free.slots

		// fasterRate is the throughput of the workers that beat w by 5%, counting w's load time. If w must load the
		// model, the idle slots that have it loaded are faster too.
		fasterRate := view.rate(t.rateKey, 0.95*(perSample+loading/float64(size)))
		fastest := perSample
		if loading > 0 {
			idleSlots = free.ready
			fasterRate += float64(idleSlots) / perSample
		}
		if speeds := view.speeds[t.rateKey]; len(speeds) > 0 {
			fastest = speeds[0].perSample
		}

		// Defer to the faster workers if they would finish all pending samples before w finishes its smallest unit.
		// They are busy now, so their time includes one more unit of the fastest worker, at its longest before it is
		// overdue.
		if fasterRate > 0 {
			othersMillis := float64(pending)/fasterRate + overdue*fastest*float64(min(t.unitSize, pending))
			ownMillis := loading + perSample*float64(min(size, minSamples))
			if ownMillis > othersMillis && !s.starved(t.campaign, othersMillis) {
				return 0
			}
		}

		// The worker's share is proportional to its throughput. Samples in flight count as half done.
		totalRate := view.rate(t.rateKey, math.Inf(1)) + float64(idleSlots)/perSample
		remaining := float64(pending) + float64(t.campaign.inFlight)/2
		finishMillis := remaining / totalRate // if all workers finish together
		share = uint64(finishMillis / perSample * float64(w.slots))
	}

	// Top the worker up to its share. If that is less than a minimum unit, it gets one only if it has nothing else of
	// the campaign to do.
	switch {
	case share >= unfinished+minSamples:
		return min(size, share-unfinished)
	case unfinished > 0:
		return 0
	}
	return min(size, minSamples)
}

// idleSlotsForQueue counts the idle slots that could take a queue's samples: not those of the worker that it avoids.
func (s *Schedule) idleSlotsForQueue(view *fleetView, q *queue) idle {
	gen := q.track.gen
	free := view.idleSlots(gen)
	avoided := s.workers[q.avoid]
	if avoided != nil && len(avoided.leases) == 0 && avoided.eligible.has(gen) {
		free.slots = max(0, free.slots-avoided.slots)
		if avoided.hasLoaded(gen) {
			free.ready = max(0, free.ready-avoided.slots)
		}
	}
	return free
}

// shrinkUnit reduces a unit's size while an earlier campaign with a deadline is in its tail, so that a worker soon
// becomes free to help with stragglers. Otherwise all workers would finish that campaign together and then be busy for
// a full unit.
func (s *Schedule) shrinkUnit(w *worker, t *track, size uint64) uint64 {
	if size == 1 || len(s.campaigns) == 1 {
		return size
	}
	first := s.viewFleet().firstCampaign[t.gen]
	if first != nil && first != t.campaign && !first.terms.Deadline.IsZero() && first.before(t.campaign) {
		return max(size/shrinkFactor, min(size, w.minUnitSize(t.gen)))
	}
	return size
}

// starved reports whether a campaign's samples were deferred to faster workers that have not taken them in ample time.
// othersMillis is the time that those workers need. The first call since the campaign's last lease starts the clock.
func (s *Schedule) starved(c *campaignState, othersMillis float64) bool {
	if c.deferredAt.IsZero() {
		c.deferredAt = s.now
	}
	until := c.deferredAt.Add(starvationDelay + fromMillis(2*othersMillis))
	if until.After(s.now) {
		s.wakeAt(until) // all workers may be idle by then, with no other event to poll them
		return false
	}
	return true
}
