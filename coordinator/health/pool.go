package health

import (
	"math"
	"slices"
	"time"
)

const (
	// unitPrecision is the precision of the beta distribution of per-unit rejection rates. The correlation within a
	// unit is 1/(1+unitPrecision) = .05.
	unitPrecision = 19.
	// priorSamples is the weight, in samples, of the generator's overall rate as the prior for a class.
	priorSamples = 5.
	// halveAt is the sample count at which a class halves its counts, so that estimates follow a changing generator.
	halveAt = 1 << 14
	// noTime is the time per sample, in seconds, below which timings are noise.
	noTime = .01
	// classes bounds the number of classes for which a chart tracks its own contribution.
	classes = 32
)

// rate counts samples, rejected samples and units.
type rate struct{ samples, rejected, units float64 }

func (r *rate) add(u unit) {
	r.samples += float64(u.samples)
	r.rejected += float64(u.rejected)
	r.units++
}

// pool holds the statistics of all workers of one generator.
type pool struct {
	all     [2]rate // of whole units, and of samples
	classes map[Class]*rate
	charts  map[string]*chart
	// uncompared are the charts with units that wait for a peer to be compared with.
	uncompared map[*chart]bool
	// held lists the times of recent holds.
	held  []time.Time
	paces map[string]*paces // by hardware type
}

// kind is 0 for whole units, and 1 for their samples.
func kind(class Class) int {
	if class == (Class{}) {
		return 0
	}
	return 1
}

// add counts a worker's unit. Units of held workers are excluded from the baseline.
func (p *pool) add(c *chart, u unit) {
	if c.standing == Held {
		return
	}
	r := p.classes[u.class]
	if r == nil {
		r = new(rate)
		p.classes[u.class] = r
	}
	r.add(u)
	p.all[kind(u.class)].add(u)
	own, known := c.own[u.class]
	if !known && len(c.own) >= classes {
		clear(c.own) // the peers' rates now include a little of the worker's own
	}
	own.add(u)
	c.own[u.class] = own
	if r.samples > halveAt {
		*r = rate{r.samples / 2, r.rejected / 2, r.units / 2}
		for _, c := range p.charts {
			if own, known := c.own[u.class]; known {
				c.own[u.class] = rate{own.samples / 2, own.rejected / 2, own.units / 2}
			}
		}
	}
}

// others returns the mean and precision of the peers' rejection rate for a class; known is false without peers.
func (p *pool) others(c *chart, class Class) (mean, precision float64, known bool) {
	r, all := rate{}, p.all[kind(class)]
	for of, own := range c.own {
		if kind(of) == kind(class) {
			all = less(all, own)
		}
	}
	if all.samples < 1 {
		return 0, 0, false
	}
	if of := p.classes[class]; of != nil {
		r = less(*of, c.own[class])
	}
	typical := (all.rejected + .5) / (all.samples + 1)
	mean = (r.rejected + .5 + priorSamples*typical) / (r.samples + 1 + priorSamples)
	// The predictive variance includes both the variation between units and the uncertainty of the estimate.
	worth := (r.samples + priorSamples) / (1 + (r.samples/max(1, r.units)-1)/(1+unitPrecision))
	correlation := 1/(1+unitPrecision) + unitPrecision/(1+unitPrecision)/(1+worth)
	return min(mean, .999), 1/correlation - 1, true
}

// seenByOthers reports whether other workers have made enough samples of a class to know its rate.
func (p *pool) seenByOthers(c *chart, class Class) bool {
	all := p.classes[class]
	return all != nil && less(*all, c.own[class]).samples >= 4*priorSamples
}

func less(a, b rate) rate {
	return rate{max(0, a.samples-b.samples), max(0, a.rejected-b.rejected), max(0, a.units-b.units)}
}

// reset discards the pool's statistics after a fleet-wide change in the generator, a gate or the scenarios. Suspect
// and recently held workers become healthy again.
func (p *pool) reset(generator string, now time.Time, window time.Duration) []Change {
	changes := []Change{{Generator: generator, Why: "many workers are failing at the same time: check the generator, the gates and the scenarios, not the machines", Since: now}}
	p.all, p.held = [2]rate{}, nil
	clear(p.classes)
	clear(p.uncompared)
	for _, c := range p.charts {
		clear(c.own)
		c.scores, c.waiting, c.clean, c.made, c.sent = [len(charted)]float64{}, nil, now, 0, 0
		if lately := c.standing == Held && now.Sub(c.since) < window; lately || c.standing == Doubted {
			c.standing, c.why, c.pause = Sound, "", 0
			changes = append(changes, c.change(generator))
		}
	}
	return changes
}

// drop removes a chart. Its worker's units stay in the baseline.
func (p *pool) drop(c *chart) {
	delete(p.charts, c.worker)
	delete(p.uncompared, c)
	if c.paced > 0 {
		of := p.paces[c.kind]
		of.charts--
		of.sum -= c.pace
	}
}

// allowHold reports whether the rate limit allows one more hold, and records it.
func (p *pool) allowHold(now time.Time, window time.Duration) bool {
	p.held = slices.DeleteFunc(p.held, func(at time.Time) bool { return now.Sub(at) >= window })
	if len(p.held) >= max(1, len(p.charts)/3) {
		return false
	}
	p.held = append(p.held, now)
	return true
}

// paces sums the paces of the charts of one hardware type.
type paces struct {
	sum    float64
	charts int
}

// pace is a time per sample on a hardware type.
type pace struct {
	kind string
	each time.Duration
}

// pace records a worker's time per sample.
func (p *pool) pace(c *chart, took pace) {
	if took.each <= 0 {
		return
	}
	seconds := math.Log(took.each.Seconds())
	if c.paced == 0 {
		c.kind, c.pace = took.kind, seconds
		if p.paces[c.kind] == nil {
			p.paces[c.kind] = new(paces)
		}
		p.paces[c.kind].charts++
		p.paces[c.kind].sum += seconds
	}
	c.paced++
	change := (seconds - c.pace) / 5
	c.pace += change
	p.paces[c.kind].sum += change
}

// implausiblyFast reports whether a worker is many times faster than its peers of the same type. Very short times are
// ignored, because they mostly reflect other load on the machine.
func (p *pool) implausiblyFast(c *chart) bool {
	of := p.paces[c.kind]
	if c.paced < 3 || of.charts < 2 {
		return false
	}
	others := (of.sum - c.pace) / float64(of.charts-1)
	return others > math.Log(noTime) && c.pace < others-math.Log(tooFast)
}
