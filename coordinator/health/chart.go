package health

import (
	"fmt"
	"time"

	"hone/loop/statistics"
)

// charted lists the alternative hypotheses: the excess fractions of samples that a faulty worker corrupts. Each has
// its own chart, since the chart for a dead machine hardly moves for a degraded one.
var charted = [...]float64{.03, .3, .95}

const (
	// least and most clamp the step per unit, so that one outlier never causes a hold, and good units do not cancel
	// bad ones too quickly.
	least, most = -3, 12
	// trialSamples is the minimum number of samples of a probation.
	trialSamples = 20
	// tooFast is the speedup over peers of the same type that makes a worker suspect. suspicionPenalty is what such a
	// speedup, or throttled hardware, adds to a nonzero chart.
	tooFast, suspicionPenalty = 20, 4
	// maxUncompared bounds the units that wait for a peer to be compared with.
	maxUncompared = 64
)

// unit is one observation. Without a class it records the success or failure of a whole unit.
type unit struct {
	class             Class
	samples, rejected int
}

// chart is the CUSUM state of one worker and generator.
type chart struct {
	worker   string
	standing Standing
	why      string
	scores   [len(charted)]float64
	// clean is when all scores were last 0.
	clean time.Time
	// own is the worker's contribution to the pool's classes.
	own map[Class]rate
	// alone are classes of sticky levels that were charted although no other worker had made any.
	alone map[Class]bool
	// waiting are units that have no peer to be compared with yet.
	waiting []unit
	// made and sent count all samples and rejected samples since clean.
	made, sent int
	// kind is the hardware type, and pace the moving average of the log seconds per sample, over paced units.
	kind  string
	pace  float64
	paced int

	since, until time.Time // start of the current status; start of probation
	pause        time.Duration
	tried        int // samples judged on probation
}

// step charts the waiting units that can now be compared with peers, and returns their number of samples.
func (c *chart) step(p *pool, now time.Time) (samples int) {
	kept := c.waiting[:0]
	for _, u := range c.waiting {
		rate, precision, known := p.others(c, u.class)
		if !known {
			kept = append(kept, u)
			continue
		}
		if u.class.Sticky != "" && !p.seenByOthers(c, u.class) {
			// These levels may be hard for all workers, so all their units count as one observation.
			if c.alone[u.class] {
				continue
			}
			if len(c.alone) == 0 || len(c.alone) >= classes {
				c.alone = make(map[Class]bool)
			}
			c.alone[u.class] = true
		}
		if u.class != (Class{}) {
			samples += u.samples
			c.made, c.sent = c.made+u.samples, c.sent+u.rejected
		}
		clean := true
		for i, part := range charted {
			if u.rejected > 0 || c.scores[i] > 0 { // a unit without a rejection never raises a chart
				c.scores[i] = max(0, c.scores[i]+evidence(u, rate, precision, rate+(1-rate)*part))
			}
			clean = clean && c.scores[i] == 0
		}
		if clean {
			c.clean, c.made, c.sent = now, 0, 0
		}
	}
	if c.waiting = kept; len(kept) > maxUncompared {
		c.waiting = append(kept[:0], kept[len(kept)-maxUncompared:]...)
	}
	return samples
}

// evidence returns the clamped log-likelihood ratio of a unit: a faulty worker with rejection rate faultyRate against
// a worker like its peers.
func evidence(u unit, rate, precision, faultyRate float64) float64 {
	k, n := float64(u.rejected), float64(u.samples)
	like := func(mean, precision float64) float64 {
		a, b := precision*mean, precision*(1-mean)
		return statistics.LogBeta(a+k, b+n-k) - statistics.LogBeta(a, b)
	}
	return min(most, max(least, like(faultyRate, unitPrecision)-like(rate, precision)))
}

// height returns the highest of the worker's CUSUM scores.
func (c *chart) height() float64 {
	height := 0.
	for _, score := range c.scores {
		height = max(height, score)
	}
	return height
}

// allRejected reports whether, before any peer has delivered, the worker has had several samples and all were
// rejected, or has failed several times.
func (c *chart) allRejected() bool {
	sent := 0
	for _, u := range c.waiting {
		if u.rejected < u.samples && u.class != (Class{}) {
			return false
		}
		sent += u.rejected
	}
	return sent >= 4
}

// hold cordons the worker, with exponential backoff.
func (c *chart) hold(now time.Time, o *Options) {
	c.pause = min(max(2*c.pause, o.Pause), o.LongestPause)
	c.standing, c.why, c.since, c.until = Held, c.reason(), now, now.Add(c.pause)
}

// reason describes the evidence against the worker.
func (c *chart) reason() string {
	if c.sent == 0 {
		return "it fails on units that other workers complete"
	}
	return fmt.Sprintf("%d of its last %d samples were rejected, a far higher rate than other workers'", c.sent, c.made)
}

func (c *chart) change(generator string) Change {
	change := Change{Worker: c.worker, Generator: generator, Standing: c.standing, Why: c.why, Since: c.clean, At: c.since}
	if c.standing == Held {
		change.Until = c.until
	}
	return change
}
