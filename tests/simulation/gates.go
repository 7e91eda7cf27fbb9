package simulation

import (
	"errors"

	"hone/loop"
	loopsample "hone/loop/sample"
)

// strictCampaign names a campaign whose gates reject the first two attempts of every sample, as if its generator needed
// a fix.
const strictCampaign = "strict"

// gatesAccept returns the gates' verdict on a correctly generated sample. It depends only on the name, so the checker
// can predict it.
func gatesAccept(campaign string, n loop.Name) bool {
	if campaign == strictCampaign && n.Attempt < 2 {
		return false
	}
	return loopsample.SampleSeed(99, n)>>8%4 != 0
}

// crashesGenerator reports whether the generator crashes on a sample, at every attempt. It never does in the strict
// campaign, where that could not be distinguished from a broken generator.
func (w *world) crashesGenerator(campaign string, n loop.Name) bool {
	n.Attempt = 0
	return w.generatorCrashes && campaign != strictCampaign && loopsample.SampleSeed(98, n)>>8%32 == 0
}

// errGateOutage is the gates' error during an outage.
var errGateOutage = errors.New("a gate hangs")

// gatesAreDown reports whether the gates are currently unavailable.
func (w *world) gatesAreDown() bool {
	if w.now >= w.gateOutageUntil && w.injectFault(w.rates.gateOutage) {
		w.gateOutageUntil = w.now + w.between(0, 40*leaderOptions.Timeouts.MinBackoff)
	}
	return !w.faultsStopped() && w.now < w.gateOutageUntil
}
