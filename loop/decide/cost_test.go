package decide

import (
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
)

// costCase is what samples have cost so far, and the relative cost of levelSlice(0, 0) that follows.
type costCase struct {
	made []evidence.Made
	want float64
}

func costCases() map[string]costCase {
	slice := levelSlice(0, 0)
	besideBase := func(own evidence.Made) []evidence.Made {
		own.Slice = slice
		return []evidence.Made{{Accepted: 1000, Millis: 100_000}, own}
	}
	return map[string]costCase{
		"no samples at all":       {nil, 1},
		"no samples of the base":  {[]evidence.Made{{Slice: slice}}, 1},
		"no samples of the slice": {besideBase(evidence.Made{}), 1},
		"the same as the base":    {besideBase(evidence.Made{Accepted: 1000, Millis: 100_000}), 1},
		"three times as slow":     {besideBase(evidence.Made{Accepted: 100_000, Millis: 3e7}), 3},
		"half are rejected":       {besideBase(evidence.Made{Accepted: 50_000, Rejected: 50_000, Millis: 5e6}), 2},
		"few samples count less":  {besideBase(evidence.Made{Accepted: 50, Millis: 20_000}), 2}, // √4
		"the upper bound":         {besideBase(evidence.Made{Accepted: 100_000, Millis: 1e9}), 10},
		"the lower bound":         {besideBase(evidence.Made{Accepted: 100_000, Millis: 1}), .1},
		"all are rejected":        {besideBase(evidence.Made{Rejected: 1_000_000}), 10},
	}
}

func TestTheCostOfASliceIsThatOfAnAcceptedSampleRelativeToTheBase(t *testing.T) {
	for name, c := range costCases() {
		d := decision{policy: newPolicy(), evidence: &evidence.Evidence{Made: c.made}}

		checkNear(t, name, d.cost(levelSlice(0, 0)), c.want, .01*c.want)
	}
}

func TestEveryCostIsOneIfThePolicyIgnoresCosts(t *testing.T) {
	p := newPolicy()
	p.Value.Cost = false
	for name, c := range costCases() {
		d := decision{policy: p, evidence: &evidence.Evidence{Made: c.made}}

		checkEqual(t, name, d.cost(levelSlice(0, 0)), 1)
	}
}

func TestTheValueOfASliceIsDividedByItsCost(t *testing.T) {
	e := plantedEvidence(t, looptest.Shapes(), 4000, .04, sliceRates{"background=metal light=low": .5})
	withoutCosts := mustHaveComponent(t, decideFirstRound(t, e), darkMetal(t))
	e.Made = []evidence.Made{{Accepted: 1e6, Millis: 1e8}, {Slice: darkMetal(t), Accepted: 1e6, Millis: 5e8}}

	fiveTimesAsSlow := mustHaveComponent(t, decideFirstRound(t, e), darkMetal(t))

	checkNear(t, "ratio of the values", withoutCosts.Reason.Value/fiveTimesAsSlow.Reason.Value, 5, .01)
}
