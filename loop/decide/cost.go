package decide

import (
	"math"

	"hone/loop/evidence"
	"hone/loop/space"
	"hone/loop/statistics"
)

// A slice's cost is shrunk towards the base's by costSamples pseudo-samples, and clamped between
// 1/maxRelativeCost and maxRelativeCost.
const (
	costSamples     = 50
	maxRelativeCost = 10
)

// cost returns the cost of an accepted sample of a slice, relative to one of the base. It is 1 if the cost is
// unknown or the policy ignores costs.
func (d *decision) cost(slice space.Slice) float64 {
	if !d.policy.Value.Cost {
		return 1
	}

	// Find the generation statistics of the base, which has the empty slice, and of the slice.
	var baseMade, sliceMade *evidence.Made
	for i := range d.evidence.Made {
		switch m := &d.evidence.Made[i]; {
		case len(m.Slice) == 0:
			baseMade = m
		case m.Slice.Equal(slice):
			sliceMade = m
		}
	}

	if baseMade == nil || sliceMade == nil {
		return 1
	}

	// The cost is attempts per accepted sample, times the time per attempt if both have been timed. Its logarithm is
	// shrunk towards 0 while the slice has few attempts.
	logRatio := math.Log(meanAttempts(sliceMade) / meanAttempts(baseMade))
	if sliceMade.Accepted > 0 && baseMade.Accepted > 0 && sliceMade.Millis > 0 && baseMade.Millis > 0 {
		logRatio += math.Log(MeanMillis(sliceMade) / MeanMillis(baseMade))
	}
	attempts := float64(sliceMade.Accepted + sliceMade.Rejected)
	return min(maxRelativeCost, max(1./maxRelativeCost, math.Exp(logRatio*attempts/(attempts+costSamples))))
}

// meanAttempts returns the mean number of attempts per accepted sample. Add-one smoothing keeps it finite if no
// sample was accepted.
func meanAttempts(m *evidence.Made) float64 {
	return float64(m.Accepted+m.Rejected+1) / float64(m.Accepted+1)
}

// MeanMillis returns the mean generator time per accepted sample.
func MeanMillis(m *evidence.Made) float64 { return float64(m.Millis) / float64(m.Accepted) }

// Spent estimates the total generator time in milliseconds. Only accepted samples are timed; each rejected
// attempt is assumed to take as long as an accepted one.
func Spent(made []evidence.Made) float64 {
	// An entry without an accepted sample has no time of its own. Its attempts are counted as unmeasured, and are
	// charged at the mean time over all entries.
	millis := 0.0
	accepted := 0.0
	unmeasured := 0.0
	total := 0.0
	for i := range made {
		m := &made[i]
		millis += float64(m.Millis)
		accepted += float64(m.Accepted)
		if m.Accepted == 0 {
			unmeasured += float64(m.Rejected)
			continue
		}
		total += MeanMillis(m) * float64(m.Accepted+m.Rejected)
	}

	return total + statistics.Ratio(millis, accepted)*unmeasured
}
