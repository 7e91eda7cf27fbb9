package simulation

import (
	"errors"

	"hone/loop"
)

// strict names a campaign whose gates reject the first two attempts of every sample, as if its generator needed a fix.
const strict = "strict"

// accepts returns the gates' verdict on a correctly generated sample. It depends only on the name, so the checker can
// predict it.
func accepts(campaign string, n loop.Name) bool {
	if campaign == strict && n.Attempt < 2 {
		return false
	}
	return loop.SampleSeed(99, n)>>8%4 != 0
}

// kills reports whether the generator crashes on a sample, at every attempt. It never does in the strict campaign,
// where that could not be distinguished from a broken generator.
func (w *world) kills(campaign string, n loop.Name) bool {
	n.Attempt = 0
	return w.deadly && campaign != strict && loop.SampleSeed(98, n)>>8%32 == 0
}

// errHangs is the gates' error during an outage.
var errHangs = errors.New("a gate hangs")

// hangs reports whether the gates are currently unavailable.
func (w *world) hangs() bool {
	if w.now >= w.hung && w.happens(w.odds.hang) {
		w.hung = w.now + w.between(0, 40*options.Timeouts.MinBackoff)
	}
	return w.odds != (odds{}) && w.now < w.hung
}
