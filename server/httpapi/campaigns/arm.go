package campaigns

import (
	"fmt"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/loop"
	"hone/loop/evidence"
)

// armTotals accumulates the results of a component or of a whole arm. A round with a canary has two arms: the part
// that the stable policy decides, and the part that the canary decides.
type armTotals struct {
	samples, accepted, rejected uint64
	// measured counts the samples whose generation time is known, and millis is the sum of those times.
	measured, millis float64
	// evaluated counts the samples that a model was evaluated on, and failed those on which it failed.
	evaluated, failed float64
	// effective is the effective sample size.
	effective float64
}

func (t *armTotals) add(other *armTotals) {
	t.samples += other.samples
	t.accepted += other.accepted
	t.rejected += other.rejected
	t.measured += other.measured
	t.millis += other.millis
	t.evaluated += other.evaluated
	t.failed += other.failed
	t.effective += other.effective
}

// yield converts the totals to rates, and to the cost of one accepted sample. A rate without data is nil.
func (t *armTotals) yield(price *loop.Price) api.CanaryYield {
	out := api.CanaryYield{
		Samples:   t.samples,
		Accepted:  t.accepted,
		Rejected:  t.rejected,
		Evaluated: uint64(t.evaluated),
		Failures:  t.failed,
	}
	if t.samples > 0 {
		out.Effective = t.effective / float64(t.samples)
	}
	if judged := t.accepted + t.rejected; judged > 0 {
		out.RejectionRate = new(float64(t.rejected) / float64(judged))
	}

	if t.measured > 0 && t.accepted > 0 && t.millis > 0 {
		// Assume that rejected samples took as long as accepted ones.
		out.Cost = new(costOf(price, t.millis/t.measured*float64(t.accepted+t.rejected)/float64(t.accepted)))
	}
	if t.evaluated > 0 {
		out.FailureRate = new(t.failed / t.evaluated)
	}
	return out
}

// compareTotals returns the results of both arms and the difference between their failure rates.
func compareTotals(stable, canary *armTotals, price *loop.Price) api.CanaryArms {
	out := api.CanaryArms{Stable: stable.yield(price), Canary: canary.yield(price)}
	if minEvaluated := min(stable.evaluated, canary.evaluated); minEvaluated < verdicts.MinGroups {
		out.Refused = fmt.Sprintf(
			"a sealed model was evaluated on %.0f samples of the stable arm and %.0f of the canary's; at least %d of each are needed to tell a difference: "+
				"evaluate on samples of the mixture (evaluation.mixture in the campaign), or wait for more rounds",
			stable.evaluated, canary.evaluated, verdicts.MinGroups)
		return out
	}
	out.Above = new(evidence.Contrast(canary.failed, canary.evaluated, stable.failed, stable.evaluated))
	return out
}
