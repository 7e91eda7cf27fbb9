package health

import (
	"maps"
	"math"
	"slices"
	"time"
)

const (
	// unitPrecision is the precision of the beta distribution of per-unit rejection rates. The correlation within a
	// unit is 1/(1+unitPrecision) = .05.
	unitPrecision = 19.
	// priorSamples is the weight, in samples, of the campaign's overall rate as the prior for a class.
	priorSamples = 5.
	// halveAt is the sample count at which a tally halves its counts, so that estimates follow a changing generator.
	halveAt = 1 << 14
	// minTiming is the time per sample, in seconds, below which timings are noise.
	minTiming = .01
	// A class is dropped once maxClasses others have appeared since its latest unit.
	maxClasses = 1 << 12
)

// counts holds the numbers of samples, rejected samples and units.
type counts struct{ samples, rejected, units float64 }

func (r *counts) add(u observation) {
	r.samples += float64(u.samples)
	r.rejected += float64(u.rejected)
	r.units++
}

func (r *counts) halved() counts { return counts{r.samples / 2, r.rejected / 2, r.units / 2} }

// tally holds counts together with each worker's part of them, so that a worker is never compared with its own past.
// Workers are known by name, so their parts outlast a reconnection.
type tally struct {
	total    counts
	byWorker map[string]counts
	// lastUsed is the value of pool.classesSeen at the latest unit.
	lastUsed int
}

func newTally() *tally { return &tally{byWorker: make(map[string]counts)} }

func (t *tally) add(worker string, u observation) {
	own := t.byWorker[worker]
	own.add(u)
	t.byWorker[worker] = own
	t.total.add(u)
	if t.total.samples <= halveAt {
		return
	}

	const negligible = 1e-6 // samples; it bounds the entries of departed workers
	t.total = t.total.halved()
	for name, part := range t.byWorker {
		t.byWorker[name] = part.halved()
		if part.samples < negligible {
			delete(t.byWorker, name)
		}
	}
}

// without returns the counts of all other workers. t may be nil.
func (t *tally) without(worker string) counts {
	if t == nil {
		return counts{}
	}
	own := t.byWorker[worker]
	return counts{
		samples:  max(0, t.total.samples-own.samples),
		rejected: max(0, t.total.rejected-own.rejected),
		units:    max(0, t.total.units-own.units),
	}
}

// pool holds the statistics of all workers of one generator. Each worker has a chart, its running score of being worse
// than its peers. The pool is the baseline for that comparison: the counts of a class (a group of samples with its own
// rejection rate), less the worker's own, give the rejection rate of its peers.
type pool struct {
	// overall sums the classes of each campaign. Campaigns differ in their gates and scenarios, so their rates are not
	// comparable. The zero Class, which counts whether whole units fail, has the campaign "".
	overall map[string]*tally
	classes map[Class]*tally
	// classesSeen counts the classes that were ever added.
	classesSeen int
	charts      map[string]*chart // by worker
	// uncompared are the charts with units that wait for a peer to be compared with.
	uncompared map[*chart]bool
	// holdTimes lists the times of recent holds.
	holdTimes     []time.Time
	timingsByType map[string]*timingTotals // by hardware type
}

// add counts a worker's unit. Units of held workers are excluded from the baseline.
func (p *pool) add(c *chart, u observation) {
	if c.status == Held {
		return
	}

	if p.overall[u.class.Campaign] == nil {
		p.overall[u.class.Campaign] = newTally()
	}
	p.overall[u.class.Campaign].add(c.worker, u)

	if p.classes[u.class] == nil {
		p.classesSeen++
		if p.classesSeen%maxClasses == 0 {
			maps.DeleteFunc(p.classes, func(_ Class, t *tally) bool { return t.lastUsed < p.classesSeen-maxClasses })
		}
		p.classes[u.class] = newTally()
	}
	class := p.classes[u.class]
	class.add(c.worker, u)
	class.lastUsed = p.classesSeen
}

// peerRate returns the peers' rejection rate for a class, as the mean and precision (α+β) of a beta distribution.
// known is false without peers.
func (p *pool) peerRate(c *chart, class Class) (mean, precision float64, known bool) {
	overall := p.overall[class.Campaign].without(c.worker)
	if overall.samples < 1 {
		return 0, 0, false
	}
	peers := p.classes[class].without(c.worker)

	// Shrink the class's rate towards the overall rate. Half a rejection in one extra sample keeps both rates above 0.
	overallRate := (overall.rejected + .5) / (overall.samples + 1)
	mean = (peers.rejected + .5 + priorSamples*overallRate) / (peers.samples + 1 + priorSamples)

	const maxMean = .999 // a beta distribution needs a mean below 1
	return min(mean, maxMean), predictivePrecision(peers), true
}

// predictivePrecision returns the precision of the next unit's rejection rate, given the peers' counts. With r the
// correlation within a unit and n the effective number of samples, the predictive correlation is r + (1-r)/(1+n): the
// variation between units, plus the uncertainty of the estimate. Samples of one unit are correlated, so n is their
// number divided by the design effect. A beta distribution with correlation c has the precision 1/c - 1.
func predictivePrecision(peers counts) float64 {
	const r = 1 / (1 + unitPrecision)
	samplesPerUnit := peers.samples / max(1, peers.units)
	designEffect := 1 + (samplesPerUnit-1)/(1+unitPrecision)
	n := (peers.samples + priorSamples) / designEffect
	correlation := r + (1-r)/(1+n)
	return 1/correlation - 1
}

// seenByOthers reports whether other workers have made enough samples of a class to know its rate: enough to outweigh
// the prior four times.
func (p *pool) seenByOthers(c *chart, class Class) bool {
	return p.classes[class].without(c.worker).samples >= 4*priorSamples
}

// reset discards the pool's statistics after a fleet-wide change in the generator, a gate or the scenarios. Suspect
// and recently held workers become healthy again.
func (p *pool) reset(generator string, now time.Time, window time.Duration) []Change {
	changes := []Change{{ // without a Worker, it is a notice about the whole fleet
		Generator: generator,
		Reason:    "many workers are failing at the same time: check the generator, the gates and the scenarios, not the machines",
		Since:     now,
	}}

	p.holdTimes = nil
	clear(p.overall)
	clear(p.classes)
	clear(p.uncompared)

	for _, c := range p.charts {
		c.forgetEvidence(now)
		c.uncompared = nil

		recentlyHeld := c.status == Held && now.Sub(c.statusAt) < window
		if recentlyHeld || c.status == Suspect {
			c.setHealthy()
			c.backoff = 0
			changes = append(changes, c.change(generator))
		}
	}

	return changes
}

// drop removes a chart. Its worker's units stay in the baseline.
func (p *pool) drop(c *chart) {
	delete(p.charts, c.worker)
	delete(p.uncompared, c)
	if c.timedUnits > 0 {
		totals := p.timingsByType[c.hardwareType]
		totals.charts--
		totals.sum -= c.logSeconds
	}
}

// allowHold reports whether one more worker may be held, and records the hold. Within a window, at most a third of the
// workers are held, but one always may be.
func (p *pool) allowHold(now time.Time, window time.Duration) bool {
	p.holdTimes = slices.DeleteFunc(p.holdTimes, func(at time.Time) bool { return now.Sub(at) >= window })
	if len(p.holdTimes) >= max(1, len(p.charts)/3) {
		return false
	}
	p.holdTimes = append(p.holdTimes, now)
	return true
}

// timingTotals sums chart.logSeconds over the charts of one hardware type.
type timingTotals struct {
	sum    float64
	charts int
}

// timing is a time per sample on a hardware type.
type timing struct {
	hardwareType string
	perSample    time.Duration
}

// recordTiming records a worker's time per sample.
func (p *pool) recordTiming(c *chart, observed timing) {
	if observed.perSample <= 0 {
		return
	}

	logSeconds := math.Log(observed.perSample.Seconds())
	if c.timedUnits == 0 {
		c.hardwareType = observed.hardwareType
		c.logSeconds = logSeconds
		if p.timingsByType[c.hardwareType] == nil {
			p.timingsByType[c.hardwareType] = new(timingTotals)
		}
		p.timingsByType[c.hardwareType].charts++
		p.timingsByType[c.hardwareType].sum += logSeconds
	}

	// Move the worker's average a fifth of the way to the new value, and the total of its type with it.
	c.timedUnits++
	change := (logSeconds - c.logSeconds) / 5
	c.logSeconds += change
	p.timingsByType[c.hardwareType].sum += change
}

// implausiblyFast reports whether a worker is many times faster than its peers of the same type. Very short times are
// ignored, because they mostly reflect other load on the machine.
func (p *pool) implausiblyFast(c *chart) bool {
	totals := p.timingsByType[c.hardwareType]
	if c.timedUnits < 3 || totals.charts < 2 { // too few timings, or no peer
		return false
	}
	peerLogSeconds := (totals.sum - c.logSeconds) / float64(totals.charts-1)
	return peerLogSeconds > math.Log(minTiming) && c.logSeconds < peerLogSeconds-math.Log(suspectSpeedup)
}
