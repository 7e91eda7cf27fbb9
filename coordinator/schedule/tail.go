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
	idleByGen map[*generator]idleSlotCount
	// groups lists the candidates for speculative execution, the leases of campaigns with no pending samples, by
	// generator and settings.
	groups []candidateGroup
	// withOverdue has the indices of the groups that have overdue leases.
	withOverdue []int
	// firstCampaign is, per generator, the first campaign in scheduling order that has a lease in groups.
	firstCampaign map[*generator]*campaignState
	// busy means that some worker has a lease.
	busy bool
}

// candidateGroup holds one generator's candidates for speculative execution, longest expected remaining time first.
type candidateGroup struct {
	rateKey     string
	gen         *generator
	hasLoadTime bool
	candidates  []candidate
	// overdue is the subset of candidates whose workers have exceeded the expected time.
	overdue []candidate
}

// idleSlotCount counts idle slots, and those of them that have a generator loaded (ready).
type idleSlotCount struct{ slots, ready int }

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
	ended := c.lease.seq != c.seq || c.lease.isStaged()
	return ended || c.lease.isSpeculative()
}

const (
	// minUnitMillis is the minimum unit duration in milliseconds; below it the overhead outweighs the gain.
	minUnitMillis = 1000
	// shrinkFactor divides the unit size when workers may soon be needed for stragglers.
	shrinkFactor = 3
	// overdueFactor is the multiple of its expected duration after which a unit is a straggler.
	overdueFactor = 1.25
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
		idleByGen:     make(map[*generator]idleSlotCount),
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
// execution with their remaining times. groupIndex maps rate keys to the entries of view.groups.
func (s *Schedule) viewWorker(view *fleetView, w *worker, groupIndex map[string]int) {
	key := ""                      // the rate key of a lease that the worker has started; without one, it has no speed
	onTime := true                 // once one lease is overdue, all that are visited after it count as overdue
	startedEnd := time.Duration(0) // time until its started leases end

	// Started leases come first, because a queued lease begins only when they end.
	for _, started := range []bool{true, false} {
		for _, l := range w.leases {
			p, ok := s.paceOf(w, l.track.rateKey)
			if !ok || l.hasStarted() != started {
				continue
			}

			duration := fromMillis(p.millis(uint64(l.unit.Count)))
			remaining := startedEnd + duration
			if started {
				key = l.track.rateKey
				elapsed := s.now.Sub(l.startedAt)
				remaining = duration - elapsed

				// An overdue unit is assumed to need its whole duration again, or half its time so far if that is
				// longer.
				if float64(elapsed) > overdueFactor*float64(duration) {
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
				at = len(view.groups)
				groupIndex[t.rateKey] = at
				view.groups = append(view.groups, candidateGroup{
					rateKey:     t.rateKey,
					gen:         t.gen,
					hasLoadTime: s.rates.loadMillis(t.gen.name) > 0,
				})
			}

			if first := view.firstCampaign[t.gen]; first == nil || t.campaign.before(first) {
				view.firstCampaign[t.gen] = t.campaign
			}

			group := &view.groups[at]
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

	slices.SortFunc(v.groups, func(a, b candidateGroup) int { return cmp.Compare(a.rateKey, b.rateKey) })
	for i, group := range v.groups {
		slices.SortStableFunc(group.candidates, longestFirst)
		slices.SortStableFunc(group.overdue, longestFirst)
		if len(group.overdue) > 0 {
			v.withOverdue = append(v.withOverdue, i)
		}
	}
}

// idleSlots counts the idle slots that are eligible for a generator, and how many of them have it loaded.
func (v *fleetView) idleSlots(g *generator) idleSlotCount {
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
	if !s.splitsTail(t, size) {
		return size
	}

	// share is the worker's part of the campaign's remaining samples, and minSamples its smallest worthwhile unit.
	minSamples := w.minUnitSize(t.gen)
	share := uint64(0)
	if perSample, ok := s.perSample(w, t.rateKey); ok {
		minSamples = max(minSamples, uint64(math.Ceil(minUnitMillis/perSample)))
		view := s.viewFleet()

		// If w must load the model, only the idle slots that have it loaded compete with it.
		free := s.idleSlotsForQueue(view, q)
		idleSlots := free.slots
		if s.loadMillis(w, t.gen) > 0 {
			idleSlots = free.ready
		}
		idleRate := float64(idleSlots) / perSample
		if s.defersToFaster(w, t, size, minSamples, perSample, idleRate) {
			return 0
		}

		// The share is proportional to throughput: of 90 samples, a worker gets 60 if the only other is half as fast.
		// Samples in flight count as half done.
		totalRate := view.rate(t.rateKey, math.Inf(1)) + idleRate
		remaining := float64(t.campaign.pending) + float64(t.campaign.inFlight)/2
		finishMillis := remaining / totalRate // if all workers finish together
		share = uint64(finishMillis / perSample * float64(w.slots))
	} else { // split evenly, rounding up
		share = ceilDivide((t.campaign.pending+t.campaign.inFlight)*uint64(w.slots), uint64(t.gen.eligibleSlots))
	}

	// Top the worker up to its share. If that is less than a minimum unit, it gets one only for a slot that has
	// nothing else of the campaign to do.
	switch unfinished := s.unfinishedSamples(w, t); {
	case share >= unfinished+minSamples:
		return min(size, share-unfinished)
	case unfinished > 0 && w.isFilledBy(t.campaign):
		return 0
	}
	return min(size, minSamples)
}

// shareOfSlot reduces a unit's size so that a worker's other slots get some of a campaign's last samples too.
func (s *Schedule) shareOfSlot(w *worker, t *track, size uint64) uint64 {
	c := t.campaign
	slots := uint64(t.gen.eligibleSlots)
	if w.slots == 1 || !t.adaptive || c.unleased() >= size*slots {
		return size
	}

	minSamples := w.minUnitSize(t.gen)
	if perSample, ok := s.perSample(w, t.rateKey); ok {
		minSamples = max(minSamples, uint64(math.Ceil(minUnitMillis/perSample)))
	}
	share := ceilDivide(c.unleased()+uint64(c.running.samples)/2, slots) // running samples count as half done
	return min(size, max(share, minSamples))
}

// splitsTail reports whether a track's campaign is in its tail, for units of this size, and the tail is to be split.
func (s *Schedule) splitsTail(t *track, size uint64) bool {
	workers := uint64(t.gen.eligible)
	if s.options.NoSpeculation || workers <= 1 || uint64(t.gen.backlog.count()) >= crowdedRatio*workers {
		return false
	}

	// The tail begins when there are no longer two full units for every worker, nor for every planned slot.
	pending := t.campaign.pending
	return pending < 2*size*workers && (!t.campaign.planned || pending < 2*size*t.gen.plannedSlots())
}

// unfinishedSamples estimates how many leased samples of a track's campaign the worker has yet to generate.
func (s *Schedule) unfinishedSamples(w *worker, t *track) (unfinished uint64) {
	perSample, hasEstimate := s.perSample(w, t.rateKey)
	for _, l := range w.leases {
		if l.track.campaign == t.campaign {
			count := uint64(l.unit.Count)
			unfinished += count
			if hasEstimate && l.hasStarted() {
				elapsedMillis := float64(s.now.Sub(l.startedAt).Milliseconds())
				unfinished -= min(count, uint64(elapsedMillis/perSample))
			}
		}
	}
	return unfinished
}

// defersToFaster reports whether w leaves the pending samples to faster workers, because they would finish all of them
// before w finishes its smallest unit. idleRate is the throughput of the competing idle slots. s.fleetView must be
// fresh.
func (s *Schedule) defersToFaster(w *worker, t *track, size, minSamples uint64, perSample, idleRate float64) bool {
	// Faster workers beat w by 5%, counting w's load time. If w must load the model, the idle slots are faster too.
	loading := s.loadMillis(w, t.gen)
	fasterRate := s.fleetView.rate(t.rateKey, 0.95*(perSample+loading/float64(size)))
	if loading > 0 {
		fasterRate += idleRate
	}
	if fasterRate == 0 {
		return false
	}

	fastest := perSample
	if speeds := s.fleetView.speeds[t.rateKey]; len(speeds) > 0 {
		fastest = speeds[0].perSample
	}

	// They are busy now, so their time includes one more unit of the fastest worker, at its longest before it is
	// overdue.
	pending := t.campaign.pending
	othersMillis := float64(pending)/fasterRate + overdueFactor*fastest*float64(min(t.unitSize, pending))
	ownMillis := loading + perSample*float64(min(size, minSamples))
	return ownMillis > othersMillis && s.deferUnlessStarved(t.campaign, othersMillis)
}

// idleSlotsForQueue counts the idle slots that could take a queue's samples: not those of the worker that it avoids.
func (s *Schedule) idleSlotsForQueue(view *fleetView, q *queue) idleSlotCount {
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

// deferUnlessStarved defers a campaign's samples to faster workers, who need othersMillis for them. It returns false
// instead if they have not taken them in ample time. The first call since the campaign's last lease starts the clock.
func (s *Schedule) deferUnlessStarved(c *campaignState, othersMillis float64) bool {
	if c.deferredAt.IsZero() {
		c.deferredAt = s.now
	}
	until := c.deferredAt.Add(starvationDelay + fromMillis(2*othersMillis))
	if until.After(s.now) {
		s.wakeAt(until) // all workers may be idle by then, with no other event to poll them
		return true
	}
	return false
}
