package gpuworker

import "sync/atomic"

// maxStreak is the number of consecutive failed samples after which a generator is presumed broken.
const maxStreak = 8

// maxTooLarge is the number of samples above the size limit after which a generator that has made no other is stopped.
const maxTooLarge = 3

// generatorHealth distinguishes a broken generator from one that fails on some samples. A unit in which every
// sample failed is not enough evidence: it may be a single sample, or a retry of earlier failures. If the
// generator works, those samples lose an attempt. If not, the unit fails and no attempt is spent, because an
// outage must not use up the attempts of a whole campaign.
//
// The zero value describes a generator that has made nothing yet, and is not known to work.
type generatorHealth struct {
	// failuresLeft is how many more consecutive failures are tolerated.
	failuresLeft atomic.Int64
	// hasMade is set once it has made a sample.
	hasMade atomic.Bool
	// tooLarge counts its samples above the size limit.
	tooLarge atomic.Int64
}

func (r *generatorHealth) sampleMade() {
	r.failuresLeft.Store(maxStreak)
	r.hasMade.Store(true)
}

// sampleTooLarge records a sample above the size limit, and reports whether the others are probably as large.
func (r *generatorHealth) sampleTooLarge() (allAre bool) {
	return r.tooLarge.Add(1)%maxTooLarge == 0 && !r.hasMade.Load()
}

// unitFailed records that a whole unit has failed.
func (r *generatorHealth) unitFailed() { r.failuresLeft.Store(0) }

// sampleFailed records that a sample has failed, and reports whether the generator still seems to work.
// Retries say nothing about that: they are the samples most likely to fail.
func (r *generatorHealth) sampleFailed(retry bool) (works bool) {
	if retry {
		return r.failuresLeft.Load() > 0
	}
	return r.failuresLeft.Add(-1) > 0
}
