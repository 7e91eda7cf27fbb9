package health

import (
	"fmt"
	"slices"
	"time"

	"gonum.org/v1/gonum/mathext"
)

// faultRates lists the alternative hypotheses: the excess fractions of samples that a faulty worker corrupts. Each has
// its own chart, since the chart for a dead machine hardly moves for a degraded one.
var faultRates = [...]float64{.03, .3, .95}

const (
	// minStep and maxStep clamp the step per unit, so that one outlier never causes a hold, and good units do not
	// cancel bad ones too quickly.
	minStep = -3
	maxStep = 12
	// probationSamples is the minimum number of samples of a probation, the trial that follows a hold.
	probationSamples = 20
	// suspectSpeedup is the speedup over peers of the same type that makes a worker suspect. suspicionPenalty is what
	// such a speedup, or throttled hardware, adds to a nonzero chart.
	suspectSpeedup   = 20
	suspicionPenalty = 4
	// minBadResults is how many rejected samples and failed units, together, allRejected requires.
	minBadResults = 4
	// maxUncompared bounds the units that wait for a peer to be compared with.
	maxUncompared = 64
	// maxUnsharedClasses bounds chart.unsharedClasses.
	maxUnsharedClasses = 32
)

// observation counts the rejected samples of a unit in one [Class], a group of samples that share a rejection rate.
// With the zero Class it records the success or failure of a whole unit instead.
type observation struct {
	class             Class
	samples, rejected int
}

// isWholeUnit reports whether the observation counts units and their failures, not samples and their rejections.
func (o observation) isWholeUnit() bool { return o.class == Class{} }

// chart is the CUSUM state of one worker and generator. For each fault rate it has a score, which every unit updates:
//
//	score = max(0, score + log(P(unit | the worker is faulty) / P(unit | it is like its peers)))
//
// So the score of a healthy worker stays near 0, and that of a faulty worker climbs.
type chart struct {
	worker       string
	status       Status
	statusReason string
	scores       [len(faultRates)]float64
	// ofFailures and ofRejections are the scores for only one kind of observation. They choose the reason.
	ofFailures, ofRejections [len(faultRates)]float64
	// lastClean is when all scores were last 0.
	lastClean time.Time
	// unsharedClasses are classes of sticky levels (factor levels that many consecutive samples share) that were
	// charted although no other worker had made any.
	unsharedClasses map[Class]bool
	// uncompared are units that have no peer to be compared with yet.
	uncompared []observation
	// samples and rejected count all samples and rejected samples since lastClean.
	samples, rejected int
	// hardwareType selects the peers with which the worker's speed is compared.
	hardwareType string
	// logSeconds is the moving average of the logarithm of the seconds per sample, over timedUnits units.
	logSeconds float64
	timedUnits int

	statusAt, until   time.Time     // start of the current status; end of the hold, at which probation starts
	backoff           time.Duration // length of the latest hold
	probationProgress int           // samples judged on probation
}

// step charts the observations that can now be compared with peers, and returns their number of samples.
func (c *chart) step(p *pool, now time.Time) (samples int) {
	remaining := c.uncompared[:0]
	for _, observed := range c.uncompared {
		rate, precision, known := p.peerRate(c, observed.class)
		if !known {
			remaining = append(remaining, observed)
			continue
		}

		if !c.admitSticky(p, observed.class) {
			continue
		}

		ofKind := &c.ofFailures
		if !observed.isWholeUnit() {
			ofKind = &c.ofRejections
			samples += observed.samples
			c.samples += observed.samples
			c.rejected += observed.rejected
		}

		for i, faultRate := range faultRates {
			if observed.rejected > 0 || c.scores[i] > 0 { // a unit without a rejection never raises a chart
				faultyRate := rate + (1-rate)*faultRate
				ratio := logLikelihoodRatio(observed, rate, precision, faultyRate)
				c.scores[i] = max(0, c.scores[i]+ratio)
				ofKind[i] = max(0, ofKind[i]+ratio)
			}
		}
		if c.maxScore() == 0 {
			c.forgetEvidence(now)
		}
	}

	// Keep only the newest of the units that still have no peer.
	c.uncompared = remaining
	if len(remaining) > maxUncompared {
		c.uncompared = append(remaining[:0], remaining[len(remaining)-maxUncompared:]...)
	}
	return samples
}

// forgetEvidence clears the scores, and what has led to them.
func (c *chart) forgetEvidence(now time.Time) {
	clear(c.scores[:])
	clear(c.ofFailures[:])
	clear(c.ofRejections[:])
	c.lastClean = now
	c.samples = 0
	c.rejected = 0
}

// admitSticky reports whether to chart a unit of a class. Sticky levels that no peer has made may be hard for all
// workers, so only their first unit is charted: ten rejected units of one such scene count as one.
func (c *chart) admitSticky(p *pool, class Class) bool {
	if class.Sticky == "" || p.seenByOthers(c, class) {
		return true
	}
	if c.unsharedClasses[class] {
		return false
	}

	// Create the set at its first use, and start it afresh when it is full.
	if len(c.unsharedClasses) == 0 || len(c.unsharedClasses) >= maxUnsharedClasses {
		c.unsharedClasses = make(map[Class]bool)
	}
	c.unsharedClasses[class] = true
	return true
}

// logLikelihoodRatio returns the clamped log-likelihood ratio of a unit: a faulty worker with rejection rate faultyRate
// against a worker like its peers. rate and precision are the mean and a+b of the beta distribution of the peers'
// rejection rate: the higher the precision, the less that rate varies between units.
func logLikelihoodRatio(u observation, rate, precision, faultyRate float64) float64 {
	// This is the beta-binomial likelihood of k rejections among n samples, without the binomial coefficient, which
	// cancels.
	k := float64(u.rejected)
	n := float64(u.samples)
	logLikelihood := func(mean, precision float64) float64 {
		a := precision * mean
		b := precision * (1 - mean)
		return mathext.Lbeta(a+k, b+n-k) - mathext.Lbeta(a, b)
	}
	ratio := logLikelihood(faultyRate, unitPrecision) - logLikelihood(rate, precision)
	return min(maxStep, max(minStep, ratio))
}

// maxScore returns the highest of the worker's CUSUM scores.
func (c *chart) maxScore() float64 {
	return slices.Max(c.scores[:])
}

// allRejected reports whether the worker has only bad results so far, while no peer has delivered: none of its samples
// was accepted, and its rejected samples and failed units add up to at least minBadResults.
func (c *chart) allRejected() bool {
	rejected := 0
	for _, u := range c.uncompared {
		if u.rejected < u.samples && !u.isWholeUnit() {
			return false
		}
		rejected += u.rejected
	}
	return rejected >= minBadResults
}

// acceptedWithoutPeers counts the accepted samples of the units that have no peer to be compared with.
func (c *chart) acceptedWithoutPeers() (accepted int) {
	for _, u := range c.uncompared {
		if !u.isWholeUnit() {
			accepted += u.samples - u.rejected
		}
	}
	return accepted
}

// hold cordons the worker, with exponential backoff.
func (c *chart) hold(now time.Time, o *Options) {
	c.backoff = min(max(2*c.backoff, o.MinHold), o.MaxHold)
	c.status = Held
	c.statusReason = c.reason()
	c.statusAt = now
	c.until = now.Add(c.backoff)
}

// setHealthy clears the worker's status.
func (c *chart) setHealthy() {
	c.status = Healthy
	c.statusReason = ""
}

// reason describes the stronger evidence against the worker.
func (c *chart) reason() string {
	if c.rejected == 0 || slices.Max(c.ofFailures[:]) > slices.Max(c.ofRejections[:]) {
		return "it fails on units that other workers complete"
	}
	return fmt.Sprintf("%d of its last %d samples were rejected, a far higher rate than other workers'",
		c.rejected, c.samples)
}

// change describes the chart's current status.
func (c *chart) change(generator string) Change {
	change := Change{
		Worker:    c.worker,
		Generator: generator,
		Status:    c.status,
		Reason:    c.statusReason,
		Since:     c.lastClean,
		At:        c.statusAt,
	}
	if c.status == Held {
		change.Until = c.until
	}
	return change
}
