package health

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"hone/loop/sample"
)

// This file turns statistics into a status for each worker and generator. A chart is one worker's CUSUM (cumulative
// sum) test: its score stays near 0 while the worker's results are like those of its peers, and climbs while they are
// worse. A pool holds the charts of one generator, and the counts that they are compared with. Statuses change thus:
//
//	Healthy ⇄ Suspect ─▶ Held ⇄ Probation ─▶ Healthy
//
// A score that rises fast enough takes a worker from Healthy straight to Held.

// Status is a worker's health status.
type Status int

// The statuses, from the best to the worst.
const (
	Healthy   Status = iota
	Probation        // on probation after a hold
	Suspect          // it may be faulty, but the evidence does not suffice for a hold
	Held             // cordoned: it gets no work of this generator
)

// String returns the name under which users see the status.
func (s Status) String() string {
	return [...]string{"sound", "on trial", "doubted", "held"}[s]
}

// MaxUnits returns how many units a worker with this status may have at a time; -1 means unlimited. A suspect worker
// gets small units, and generates the next while the last is judged.
func (s Status) MaxUnits() int { return [...]int{Healthy: -1, Probation: 1, Suspect: 2, Held: 0}[s] }

// Options tune the test; the zero value is the default.
type Options struct {
	// SuspectThreshold and HoldThreshold are the CUSUM thresholds at which a worker becomes suspect and is held. A
	// healthy worker reaches a threshold h with probability at most exp(-h) per unit. The logarithm of the number of
	// workers is added to HoldThreshold (a Bonferroni correction), so that false alarms do not grow with the fleet.
	// Defaults 8 and 17: at 2,000 units per worker and day, that is one false alarm per fleet in 10,000 days.
	SuspectThreshold, HoldThreshold float64
	// WatchThreshold is the threshold at which a worker gets small units. Default 2.
	WatchThreshold float64
	// MinHold is how long a worker is held before its first probation. It doubles with each failed probation, up to
	// MaxHold. Defaults 15 min and 4 h.
	MinHold, MaxHold time.Duration
	// Window rate-limits holds: within it, at most a third of a generator's workers, or one, are held. Default 10 min.
	Window time.Duration
}

// Class is a stratum with its own rejection rate: a component, split into first attempts and retries, since retries
// select for hard samples.
type Class struct {
	Campaign  string
	Round     int
	Domain    sample.Domain
	Component int
	Retry     bool
	// Sticky encodes the levels of the sticky factors, which many consecutive samples share.
	Sticky string
}

// Work is a unit that was generated and judged.
type Work struct {
	Worker, Generator string
	// Type is the worker's hardware type; speeds are compared only within a type.
	Type              string
	Class             Class
	Samples, Rejected int
	// PerSample is the time per sample; 0 if unknown.
	PerSample time.Duration
}

// Change is a worker's new status and its reason. With an empty Worker it reports a fleet-wide failure, for which no
// worker is blamed.
type Change struct {
	Worker, Generator string
	Status            Status
	Reason            string
	// Since is when the worker's chart was last at 0.
	Since time.Time
	// At is when it got this status, and Until when a held worker starts probation.
	At, Until time.Time
}

// Tracker tracks the health of a leader's workers. It is not safe for concurrent use.
type Tracker struct {
	options Options
	pools   map[string]*pool // by generator
	// held maps the charts of held workers to their generators.
	held map[*chart]string
	// throttled are the workers whose hardware is throttled.
	throttled map[string]bool
}

// New returns an empty Tracker.
func New(o Options) *Tracker {
	o.SuspectThreshold = cmp.Or(o.SuspectThreshold, 8)
	o.HoldThreshold = cmp.Or(o.HoldThreshold, 17)
	o.WatchThreshold = cmp.Or(o.WatchThreshold, 2)
	o.MinHold = cmp.Or(o.MinHold, 15*time.Minute)
	o.MaxHold = cmp.Or(o.MaxHold, 4*time.Hour)
	o.Window = cmp.Or(o.Window, 10*time.Minute)
	return &Tracker{
		options:   o,
		pools:     make(map[string]*pool),
		held:      make(map[*chart]string),
		throttled: make(map[string]bool),
	}
}

// Observe records a judged unit and returns the resulting status changes. These may concern other workers, whose
// earlier units now have a peer to be compared with.
func (t *Tracker) Observe(w Work, now time.Time) []Change {
	verdicts := observation{class: w.Class, samples: w.Samples, rejected: w.Rejected}
	unitSucceeded := observation{samples: 1}
	return t.observe(w.Worker, w.Generator, timing{w.Type, w.PerSample}, now, verdicts, unitSucceeded)
}

// Failed records that a worker could not generate a unit.
func (t *Tracker) Failed(worker, generator string, now time.Time) []Change {
	return t.observe(worker, generator, timing{}, now, observation{samples: 1, rejected: 1})
}

// observe adds observations to a worker's chart, and returns the status changes. An observation with a class counts the
// samples that the gates judged. One without is of a whole unit: 0 rejected of 1 is a success, and 1 of 1 a failure.
func (t *Tracker) observe(
	worker, generator string, timing timing, now time.Time, units ...observation,
) (changes []Change) {
	p, c := t.chartOf(worker, generator, now)
	p.recordTiming(c, timing)
	for _, u := range units {
		p.add(c, u)
	}

	c.uncompared = append(c.uncompared, units...)

	// The new observations may be the first peer for other workers' uncompared units, so update their charts too.
	charts := []*chart{c}
	if len(p.uncompared) > 0 {
		p.uncompared[c] = true
		// Sort for determinism.
		charts = slices.SortedFunc(maps.Keys(p.uncompared), func(a, b *chart) int {
			return cmp.Compare(a.worker, b.worker)
		})
	}

	for _, c := range charts {
		previous := c.status
		previousReason := c.statusReason
		if !t.updateStatus(p, c, generator, now) {
			// Too many workers seem faulty at once, so blame none of them, and start the statistics afresh.
			for _, change := range p.reset(generator, now, t.options.Window) {
				if resetChart := p.charts[change.Worker]; resetChart != nil {
					delete(t.held, resetChart)
				}
				changes = append(changes, change)
			}
			return sortChanges(changes)
		}

		if c.status == Held {
			t.held[c] = generator
		}
		if c.status != previous && c.status != Held { // chart.hold sets the time of a hold
			c.statusAt = now
		}
		if c.status != previous || (c.statusReason != previousReason && c.status == Held) {
			changes = append(changes, c.change(generator))
		}

		if len(c.uncompared) == 0 {
			delete(p.uncompared, c)
		} else {
			p.uncompared[c] = true
		}
	}

	return sortChanges(changes)
}

// chartOf returns the pool and the chart of a worker and generator, creating them if needed.
func (t *Tracker) chartOf(worker, generator string, now time.Time) (*pool, *chart) {
	p := t.pools[generator]
	if p == nil {
		p = &pool{
			overall:       make(map[string]*tally),
			classes:       make(map[Class]*tally),
			charts:        make(map[string]*chart),
			uncompared:    make(map[*chart]bool),
			timingsByType: make(map[string]*timingTotals),
		}
		t.pools[generator] = p
	}

	c := p.charts[worker]
	if c == nil {
		c = &chart{worker: worker, lastClean: now}
		p.charts[worker] = c
	}
	return p, c
}

// updateStatus advances a worker's chart and updates its status. It returns false if holding the worker would exceed
// the rate limit, which indicates a fleet-wide cause.
func (t *Tracker) updateStatus(p *pool, c *chart, generator string, now time.Time) bool {
	samples := c.step(p, now) // those that could now be compared with peers
	score := t.score(p, c)
	holdThreshold := t.options.HoldThreshold + math.Log(float64(len(p.charts)))
	switch {
	case c.status == Held: // units leased before the hold add no information
	case score >= holdThreshold, c.status == Probation && score >= holdThreshold/2: // a relapse needs less evidence
		if !p.allowHold(now, t.options.Window) {
			return false
		}
		c.hold(now, &t.options)
	case c.status == Probation:
		c.probationProgress += samples
		// A worker without peers can pass too, as after a restart of the leader.
		if c.probationProgress+c.acceptedWithoutPeers() >= probationSamples && score == 0 {
			c.setHealthy()
			c.backoff = 0 // the next hold lasts MinHold again
		}
	case score >= t.options.SuspectThreshold:
		c.status = Suspect
		c.statusReason = c.reason()
	case c.allRejected():
		c.status = Suspect
		c.statusReason = "generator " + generator +
			" has made no accepted sample on it; the cause may be the generator, since no other worker has delivered yet"
	case p.implausiblyFast(c):
		c.status = Suspect
		c.statusReason = fmt.Sprintf(
			"it generates samples more than %d times as fast as other workers of its type: check that they are valid",
			suspectSpeedup)
	default:
		c.setHealthy()
	}

	return true
}

// score returns the worker's highest CUSUM score, plus the penalty for other suspicious signs.
func (t *Tracker) score(p *pool, c *chart) float64 {
	score := c.maxScore()
	if score > 0 && (p.implausiblyFast(c) || t.throttled[c.worker]) {
		score += suspicionPenalty
	}
	return score
}

// SetThrottled sets whether a worker's hardware is throttled, for example by heat. That makes it slightly more suspect,
// but never suffices by itself.
func (t *Tracker) SetThrottled(worker string, throttled bool) {
	delete(t.throttled, worker)
	if throttled {
		t.throttled[worker] = true
	}
}

// WorseThanPeers reports whether a worker has compared badly with its peers and has not recovered. Its rejections then
// say nothing about the samples.
func (t *Tracker) WorseThanPeers(worker, generator string) bool {
	p := t.pools[generator]
	if p == nil || p.charts[worker] == nil {
		return false
	}
	c := p.charts[worker]
	if c.status == Suspect { // it may be suspect for other reasons than its score
		return t.score(p, c) >= t.options.SuspectThreshold
	}
	return c.status != Healthy
}

// NeedsSmallUnits reports whether a worker should get small units, so that it is assessed sooner: it is suspect, or its
// peers have had units judged and it has not.
func (t *Tracker) NeedsSmallUnits(worker, generator string) bool {
	p := t.pools[generator]
	if p == nil || p.charts[worker] == nil {
		return p != nil && len(p.charts) > 0
	}
	c := p.charts[worker]
	return c.status != Healthy || t.score(p, c) >= t.options.WatchThreshold
}

// RejectedBeforePeers reports whether all of a worker's samples were rejected before any peer has delivered. The cause
// may then be either the worker or the samples.
func (t *Tracker) RejectedBeforePeers(worker, generator string) bool {
	p := t.pools[generator]
	return p != nil && p.charts[worker] != nil && p.charts[worker].allRejected()
}

// Status returns a worker's status and its reason.
func (t *Tracker) Status(worker, generator string) (Status, string) {
	latest := t.Latest(worker, generator)
	return latest.Status, latest.Reason
}

// Latest returns a worker's last status change; the zero value for an unknown worker.
func (t *Tracker) Latest(worker, generator string) Change {
	if p := t.pools[generator]; p != nil && p.charts[worker] != nil {
		return p.charts[worker].change(generator)
	}
	return Change{}
}

// Hold describes a held worker.
type Hold struct {
	Worker, Generator, Reason string
	// LastHealthy is when its chart was last at 0. It is held from At to Until.
	LastHealthy, At, Until time.Time
}

// Holds returns the held workers.
func (t *Tracker) Holds() (holds []Hold) {
	for c, generator := range t.held {
		holds = append(holds, Hold{
			Worker:      c.worker,
			Generator:   generator,
			Reason:      c.statusReason,
			LastHealthy: c.lastClean,
			At:          c.statusAt,
			Until:       c.until,
		})
	}

	slices.SortFunc(holds, func(a, b Hold) int {
		return cmp.Or(cmp.Compare(a.Worker, b.Worker), cmp.Compare(a.Generator, b.Generator))
	})
	return holds
}

// RestoreHold restores a hold of the previous leader.
func (t *Tracker) RestoreHold(h Hold) {
	_, c := t.chartOf(h.Worker, h.Generator, h.LastHealthy)
	c.status = Held
	c.statusReason = h.Reason
	c.lastClean = h.LastHealthy
	c.statusAt = h.At
	c.until = h.Until
	c.backoff = h.Until.Sub(h.At)
	t.held[c] = h.Generator
}

// NextTick returns when the next hold ends and [Tracker.Tick] must be called; zero if no worker is held.
func (t *Tracker) NextTick() (at time.Time) {
	for c := range t.held {
		if at.IsZero() || c.until.Before(at) {
			at = c.until
		}
	}
	return at
}

// Tick starts probation for the workers whose hold has ended.
func (t *Tracker) Tick(now time.Time) (changes []Change) {
	for c, generator := range t.held {
		if !c.until.After(now) {
			delete(t.held, c)
			c.status = Probation
			c.statusAt = now
			c.scores = [len(faultRates)]float64{}
			c.probationProgress = 0
			c.uncompared = nil
			changes = append(changes, c.change(generator))
		}
	}
	return sortChanges(changes)
}

// Leave drops the charts of a departed worker, except unhealthy ones: the worker may return.
func (t *Tracker) Leave(worker string) {
	delete(t.throttled, worker)
	for _, p := range t.pools {
		if c := p.charts[worker]; c != nil && c.status == Healthy {
			p.drop(c)
		}
	}
}

// Release resets a worker to healthy, at a user's request.
func (t *Tracker) Release(worker string) (changes []Change) {
	for generator, p := range t.pools {
		if c := p.charts[worker]; c != nil {
			p.drop(c)
			delete(t.held, c)
			if c.status != Healthy {
				c.setHealthy()
				changes = append(changes, c.change(generator))
			}
		}
	}
	return sortChanges(changes)
}

// Forget drops the statistics of a campaign's components.
func (t *Tracker) Forget(campaign string) {
	for _, p := range t.pools {
		delete(p.overall, campaign)
		maps.DeleteFunc(p.classes, func(class Class, _ *tally) bool { return class.Campaign == campaign })

		// No peer will deliver units of this campaign any more.
		for c := range p.uncompared {
			c.uncompared = slices.DeleteFunc(c.uncompared, func(u observation) bool {
				return u.class.Campaign == campaign
			})
		}
	}
}

func sortChanges(changes []Change) []Change {
	slices.SortFunc(changes, func(a, b Change) int {
		return cmp.Or(cmp.Compare(a.Worker, b.Worker), cmp.Compare(a.Generator, b.Generator))
	})
	return changes
}
