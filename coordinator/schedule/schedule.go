package schedule

import (
	"cmp"
	"container/heap"
	"slices"
	"time"

	"hone/internal/fault"
	"hone/loop"
	"hone/loop/sample"
)

// Options tune the schedule; the zero value is the default.
type Options struct {
	// MinLease is the shortest lease; otherwise a lease lasts LeaseFactor times the unit's expected duration.
	// Defaults 60 s and 5.
	MinLease    time.Duration
	LeaseFactor float64
	// FirstLease is the lease duration while the generator's rate on the worker's hardware is unknown. It is also
	// added while the worker's processes may still have to load the generator. Default 5 min.
	FirstLease time.Duration
	// StagedLease is the timeout from Staged to Done. It must exceed any wait for the gates, because expired units
	// would be regenerated and lengthen that queue. Default 24 h.
	StagedLease time.Duration
	// UnitTime is the target maximum duration of a unit: on slow hardware, units are smaller than the campaign's unit
	// size. Default 55 s.
	UnitTime time.Duration
	// MaxUnitBytes, if set, lowers the bound on the expected size of a unit, for a server with a small disk.
	MaxUnitBytes uint64
	// Smoothing is the smoothing factor of the rates' moving averages. Default 0.2.
	Smoothing float64
	// AvoidFor is how long a retried unit avoids its previous worker if others have the generator. Default 60 s.
	AvoidFor time.Duration
	// MinDelay and MaxDelay bound the exponential backoff before a failed unit is retried. Defaults 1 s and 60 s.
	MinDelay, MaxDelay time.Duration
	// PoisonResetAfter is the period after which a few more failing samples may be given up while their generator
	// delivers nothing. Default 10 min.
	PoisonResetAfter time.Duration
	// NoSpeculation disables smaller tail units and speculative execution. No work is duplicated, and a campaign ends
	// when its slowest worker does.
	NoSpeculation bool
}

// Run is a run of open indices of a place, below what state has reserved (C2),
// all with one attempt.
type Run struct {
	Place
	Attempt int
	First   uint64
	// Count is any number of indices; units are cut from the run.
	Count     uint64
	Generator string
	// Version pins the generator: only workers that have it are leased the run. Empty: any.
	Version string
	// Settings are the campaign's generator settings: only workers that support them are leased the run.
	Settings loop.Settings
	// Rules change Settings for some samples, and must be supported too. If there are any, Own summarises the settings
	// of the run's component, whose throughput is estimated separately.
	Rules loop.SettingsRules
	Own   loop.Settings
	// UnitSize is the campaign's, 1..sample.MaxUnit.
	UnitSize int
	// Adaptive means that the campaign does not state its unit size. Its first units are then smaller, and units that
	// have a slow start are larger.
	Adaptive bool
	// Block is the number of consecutive indices that share a scenario. Above 1, units are cut only between blocks.
	Block int
	// Avoid names the worker whose attempt was rejected, if any.
	Avoid string
}

// Grant is a lease and the worker that held it.
type Grant struct {
	Lease  loop.Lease
	Worker string
}

// Schedule is the leader's soft state: which worker holds which open indices. It is not safe for concurrent use. Its
// clock is monotonic: an earlier now is treated as the latest time seen.
type Schedule struct {
	options    Options
	now        time.Time
	tracks     map[Place][]*track        // by attempt, ascending
	campaigns  map[string]*campaignState // by campaign
	fairShare  fairShare
	reviewedAt time.Time // when the campaigns were last reordered

	// Pending work and the plan.

	// generators holds every generator ever named, and backlogs the non-empty backlogs, both by generator name.
	generators  map[string]*generator
	backlogs    map[string]*backlog
	unplanned   unplanned
	assignments map[string]map[string]*assignment // by hardware type, then generator
	hwTypes     []string                          // their hardware types, sorted
	targets     map[string][]*assignment          // with planned slots, by type, sorted by generator
	drainCache  drainOrderCache
	planning    planning
	holds       map[string]suspension  // campaigns for which leasing is suspended
	timeBudgets map[string]*timeBudget // of campaigns with leases or a bounded budget

	// Workers and leases.

	workers    map[string]*worker
	joined     []*worker // the same workers, in a deterministic order
	slots      int       // total over all workers
	staged     map[loop.Unit]*lease
	freeLeases []*lease     // released leases, for reuse
	leaseBuf   []loop.Lease // buffer for the results of Next
	deadlines  leaseHeap
	timers     heapOf[timer]
	fleetView  fleetView
	// inTail means that some campaign was in its tail, with all samples leased, at or since the last review.
	inTail bool

	// wakeup is when waiting workers are polled even without new work, to check for stragglers. wakeupDue means that
	// this time has passed, and allPolled that all workers have been polled since the last change.
	wakeup               time.Time
	wakeupDue, allPolled bool
	seq                  uint64 // counts grants, servings and timers, to break ties
	rates                rates
}

// New returns an empty schedule. A new leader starts with an empty one.
func New(o Options) *Schedule {
	o.MinLease = cmp.Or(o.MinLease, time.Minute)
	o.LeaseFactor = cmp.Or(o.LeaseFactor, 5)
	o.FirstLease = cmp.Or(o.FirstLease, 5*time.Minute)
	o.StagedLease = cmp.Or(o.StagedLease, 24*time.Hour)
	o.UnitTime = cmp.Or(o.UnitTime, 55*time.Second)
	o.MaxUnitBytes = min(cmp.Or(o.MaxUnitBytes, maxUnitBytes), maxUnitBytes)
	o.Smoothing = cmp.Or(o.Smoothing, 0.2)
	o.AvoidFor = cmp.Or(o.AvoidFor, time.Minute)
	o.MinDelay = cmp.Or(o.MinDelay, time.Second)
	o.MaxDelay = cmp.Or(o.MaxDelay, time.Minute)
	o.PoisonResetAfter = cmp.Or(o.PoisonResetAfter, 10*time.Minute)
	return &Schedule{
		options:     o,
		tracks:      make(map[Place][]*track),
		campaigns:   make(map[string]*campaignState),
		generators:  make(map[string]*generator),
		backlogs:    make(map[string]*backlog),
		assignments: make(map[string]map[string]*assignment),
		holds:       make(map[string]suspension),
		timeBudgets: make(map[string]*timeBudget),
		workers:     make(map[string]*worker),
		staged:      make(map[loop.Unit]*lease),
		rates:       rates{learningRate: o.Smoothing, starts: make(map[string]*startEstimate)},
	}
}

// Offer records that a run is open in state. It is idempotent: indices already known at this or a later attempt are
// unchanged. Earlier attempts at the same indices are dropped.
func (s *Schedule) Offer(r Run, now time.Time) {
	s.advance(now)
	r.Count = min(r.Count, sample.MaxQuota-min(r.First, sample.MaxQuota)) // drop the indices from MaxQuota on
	if r.Count == 0 {
		return
	}

	t := s.track(r.Place, r.Attempt)
	gen := s.generator(r.Generator)
	key := rateKey(r.Generator, r.Rules.Overall(r.Settings))
	t.campaign.gen = gen
	t.campaign.rateKey = key
	t.campaign.settings = r.Settings
	t.campaign.rules = r.Rules

	// With rules the components differ in their settings, so each track has a rate key of its own.
	if len(r.Rules) > 0 {
		key = rateKey(r.Generator, r.Own)
	}

	// Update the requirements of every attempt's track at this place, and drop the run from the earlier attempts.
	end := r.First + r.Count
	for _, old := range s.tracks[r.Place] {
		old.gen = gen
		old.rateKey = key
		old.unitSize = uint64(min(max(r.UnitSize, 1), sample.MaxUnit))
		old.adaptive = r.Adaptive
		old.version = r.Version
		old.block = uint64(min(max(r.Block, 1), sample.MaxUnit))
		if old.attempt < r.Attempt {
			old.clear(r.First, end)
		}
	}

	// Only the indices that are not known (waiting or in flight) yet become pending. fresh returns word i of their bit
	// set. fault.Planted is true only in tests that inject that bug.
	fresh := func(i uint64) uint64 { return ^s.knownAtOrAfter(t, i) }
	if fault.Planted("lease what is in flight") {
		fresh = func(i uint64) uint64 { return ^t.waitingWord(i) }
	}

	eachRun(r.First, end, fresh, func(from, to uint64) {
		t.pending.add(from, to)
		s.enqueue(t, span{from: from, to: to}, r.Avoid, false) // at the back
		s.addOffered(t.campaign, to-from)
	})
	s.pruneTracks(r.Place)
}

// knownAtOrAfter returns word i of the indices that are known at the track's attempt or a later one.
func (s *Schedule) knownAtOrAfter(t *track, i uint64) uint64 {
	var w uint64
	for _, other := range s.tracks[t.place] {
		if other.attempt >= t.attempt {
			w |= other.knownWord(i)
		}
	}
	return w
}

// NextEvent returns the time of the next timed event, such as a lease expiry or the end of a delay. The caller then
// calls Expire, and Next for the waiting workers. ok is false if no event is scheduled.
func (s *Schedule) NextEvent() (at time.Time, ok bool) {
	if len(s.deadlines) > 0 {
		at = s.deadlines[0].deadline
		ok = true
	}
	if len(s.timers) > 0 && (!ok || s.timers[0].at.Before(at)) {
		at = s.timers[0].at
		ok = true
	}

	for _, event := range []time.Time{s.wakeup, s.planning.next} {
		if !event.IsZero() && (!ok || event.Before(at)) {
			at = event
			ok = true
		}
	}
	return at, ok
}

// Ready reports whether a waiting worker might get a lease now.
func (s *Schedule) Ready() bool { return !s.allPolled && (len(s.backlogs) > 0 || s.wakeupDue) }

// MarkPolled records that Next was called for all waiting workers. Polling them again is pointless until something
// changes or time passes.
func (s *Schedule) MarkPolled() {
	s.allPolled = true
	s.wakeupDue = false
}

// MarkSkipped records that a waiting worker was skipped, so there may still be work for it.
func (s *Schedule) MarkSkipped() { s.allPolled = false }

// InFlight counts the place's indices that are leased or staged, and those that
// wait to be leased (I3).
func (s *Schedule) InFlight(p Place) (inFlight, pending uint64) {
	for _, t := range s.tracks[p] {
		inFlight += t.inFlight.n
		pending += t.pending.n + t.paused.n
	}
	return inFlight, pending
}

// suspension is a set of independent reasons to suspend leasing for a campaign.
type suspension uint8

const (
	byHold     suspension = 1 << iota // set by Suspend
	byThrottle                        // set by Throttle
)

// Suspend stops leasing for a campaign until Resume. Current leases continue, and requeued units wait.
func (s *Schedule) Suspend(campaign string) { s.setHolds(campaign, s.holds[campaign]|byHold) }

// Resume undoes Suspend.
func (s *Schedule) Resume(campaign string) { s.setHolds(campaign, s.holds[campaign]&^byHold) }

// Throttle starts or ends a suspension like that of Suspend, but independent of it.
func (s *Schedule) Throttle(campaign string, on bool) {
	if on {
		s.setHolds(campaign, s.holds[campaign]|byThrottle)
	} else {
		s.setHolds(campaign, s.holds[campaign]&^byThrottle)
	}
}

// setHolds sets the reasons for which a campaign is suspended, and removes or restores its queues accordingly.
func (s *Schedule) setHolds(campaign string, to suspension) {
	if s.holds[campaign] == to {
		return
	}

	s.holds[campaign] = to
	if to == 0 {
		delete(s.holds, campaign)
	}
	if c := s.campaigns[campaign]; c != nil {
		c.held = to != 0
	}
	s.placeAll(campaign)
}

// placeAll repositions every queue of a campaign. Map order does not matter: the best queue depends only on the
// queues' contents.
func (s *Schedule) placeAll(campaign string) {
	for p, tracks := range s.tracks {
		if p.Campaign != campaign {
			continue
		}
		for _, t := range tracks {
			for _, q := range t.queues {
				s.reposition(q)
			}
		}
	}
}

// Drop removes a campaign and its leases. Late deliveries are harmless.
func (s *Schedule) Drop(campaign string) {
	var leases []*lease
	for _, d := range s.deadlines {
		if d.lease.unit.Campaign == campaign {
			leases = append(leases, d.lease)
		}
	}

	for _, l := range leases {
		s.release(l)
	}

	for p, tracks := range s.tracks {
		if p.Campaign == campaign {
			for _, t := range tracks {
				s.discard(t)
			}
			delete(s.tracks, p)
		}
	}

	if c := s.campaigns[campaign]; c != nil && c.heapIndex >= 0 {
		heap.Remove(&s.fairShare.unfinished, c.heapIndex)
	}
	delete(s.campaigns, campaign)
	delete(s.timeBudgets, campaign)
}

// track returns the track of an attempt at a place, creating it if needed.
func (s *Schedule) track(p Place, attempt int) *track {
	tracks := s.tracks[p]
	i, ok := slices.BinarySearchFunc(tracks, attempt, func(t *track, a int) int { return t.attempt - a })
	if ok {
		return tracks[i]
	}

	t := &track{place: p, attempt: attempt, campaign: s.campaignState(p.Campaign)}

	// The sets keep the campaign's totals up to date as they change.
	t.pending.sharedCount = &t.campaign.pending
	t.inFlight.sharedCount = &t.campaign.inFlight

	if len(tracks) > 0 {
		// All attempts at a place share these.
		other := tracks[0]
		t.gen = other.gen
		t.rateKey = other.rateKey
		t.unitSize = other.unitSize
		t.adaptive = other.adaptive
		t.version = other.version
		t.block = other.block
	}
	s.tracks[p] = slices.Insert(tracks, i, t)
	return t
}

// pruneTracks deletes a place's empty tracks.
func (s *Schedule) pruneTracks(p Place) {
	tracks := s.tracks[p]
	if !slices.ContainsFunc(tracks, (*track).empty) {
		return
	}

	kept := slices.DeleteFunc(tracks, func(t *track) bool {
		if !t.empty() {
			return false
		}
		s.discard(t)
		return true
	})
	if len(kept) == 0 {
		delete(s.tracks, p)
		return
	}
	s.tracks[p] = kept
}

// discard empties a track and removes it from the backlog. Leases and timers may still point to the empty track.
func (s *Schedule) discard(t *track) {
	t.campaign.pending -= t.pending.n
	t.campaign.inFlight -= t.inFlight.n
	t.pending = indexSet{sharedCount: t.pending.sharedCount}
	t.paused = indexSet{}
	t.inFlight = indexSet{sharedCount: t.inFlight.sharedCount}
	for _, q := range t.queues {
		s.unqueue(q)
	}
	t.queues = nil
}
