package decide

import (
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// inconclusiveEvidence has too few rows to prove that occludedAndRotated fails. Other slices are suspected by chance.
func inconclusiveEvidence(t testing.TB) *evidence.Evidence {
	return plantedEvidence(t, looptest.Shapes(), 2400, .06, sliceRates{"occlusion=strong rotation=r225": .26})
}

// decideWithProbes decides a first round with 305 probe samples from inconclusiveEvidence.
func decideWithProbes(t *testing.T, p *Policy) *space.Round {
	t.Helper()
	b := newBudget(1, 1500)
	b.Evaluation = space.EvaluationPlan{Target: 100, Probe: 305}
	return mustDecide(t, looptest.Shapes(), p, nil, inconclusiveEvidence(t), b)
}

// decideAfterProbes decides the next round, without new probes. The probe samples of occludedAndRotated have failed at
// the given rate, and all others at 6%.
func decideAfterProbes(t *testing.T, rate float64) *space.Round {
	t.Helper()
	s := looptest.Shapes()
	suspect := occludedAndRotated(t)
	first := decideWithProbes(t, newPolicy())
	sampler := newSampler(t, s, first)

	e := inconclusiveEvidence(t)
	for _, c := range evaluationComponents(first, space.SourceProbe) {
		for index, x := range firstScenarios(t, sampler, c, c.Quota) {
			l := syntheticLine(1, 0, x.Codes...)
			l.Source = space.SourceProbe
			l.Weight = 1000
			probability := .06
			if suspect.Matches(x.Codes) {
				probability = rate
			}
			uniform := float64(sample.Mix64(uint64(index)<<8^uint64(c.Number))>>11) / (1 << 53)
			if uniform < probability {
				l.Failures = 1
			}
			e.Append(l)
		}
	}
	e.Sort()

	b := newBudget(2, 1500)
	b.Evaluation.Target = 100
	r := mustDecide(t, s, newPolicy(), first, e, b)
	checkEqual(t, "probed slices of a round without probe samples", len(r.Memory.Probed), 0)
	return r
}

// probeOf returns the evaluation component that probes a slice.
func probeOf(t *testing.T, r *space.Round, slice space.Slice) space.Component {
	t.Helper()
	probes := evaluationComponents(r, space.SourceProbe)
	probe, ok := lists.First(probes, func(c space.Component) bool { return c.Slice.Equal(slice) })
	if !ok {
		t.Fatalf("got probes %+v, want one of %v", probes, slice)
	}
	return probe
}

func TestASuspectedSliceIsProbedInsteadOfBoosted(t *testing.T) {
	r := decideWithProbes(t, newPolicy())

	probeOf(t, r, occludedAndRotated(t))
	checkNoComponent(t, r, occludedAndRotated(t))
	checkNote(t, r, "which may be chance among so many slices: evaluation samples of it are made to tell.")
}

func TestSuspectedSlicesShareTheProbeSamplesEqually(t *testing.T) {
	r := decideWithProbes(t, newPolicy())

	quotas := quotasOf(evaluationComponents(r, space.SourceProbe))
	checkBetween(t, "probed slices", float64(len(r.Memory.Probed)), 2, 10)
	checkEqual(t, "probe samples", lists.Sum(quotas), 305)
	checkAtMost(t, "difference between quotas", float64(slices.Max(quotas)-slices.Min(quotas)), 1)
}

func TestASliceWhoseProbesFailIsBoosted(t *testing.T) {
	suspect := occludedAndRotated(t)

	r := decideAfterProbes(t, .5)

	reason := mustHaveComponent(t, r, suspect).Reason
	checkAtMost(t, "q-value", reason.Q, .05)
	checkIncreasing(t, "0 and the slice's value", 0, reason.Value)
	checkAtMost(t, "rows, which exclude those that raised the suspicion", float64(reason.Rows), 60)
	checkNoOtherSlice(t, r, suspect)
	checkNote(t, r, looptest.Shapes().Describe(suspect)+" is confirmed by its probes")
	checkNoNote(t, r, looptest.Shapes().Describe(suspect)+" is not confirmed")
}

func TestASliceWhoseProbesPassIsNotBoosted(t *testing.T) {
	suspect := looptest.Shapes().Describe(occludedAndRotated(t))

	r := decideAfterProbes(t, .06)

	checkEqual(t, "boosts", len(sliceComponents(r)), 0)
	checkNote(t, r, suspect+" is not confirmed")
	checkNoNote(t, r, suspect+" is confirmed by its probes")
}

func TestABannedSliceIsNotProbed(t *testing.T) {
	s := looptest.Shapes()
	strong := looptest.Slice(t, s, "occlusion", "strong")[0]
	p := newPolicy()
	p.Bans = []space.Override{banOf("occlusion", "strong")}

	r := decideWithProbes(t, p)

	for _, c := range evaluationComponents(r, space.SourceProbe) {
		if c.Slice.Level(strong.Factor) == strong.Level {
			t.Errorf("%s is probed", s.Describe(c.Slice))
		}
	}
}

func TestWithoutSuspectsTheProbeSamplesGoToTheTarget(t *testing.T) {
	b := newBudget(1, 100)
	b.Evaluation.Probe = 50

	r := mustDecide(t, looptest.OneFactor(3), newPolicy(), nil, evidenceByLevel(3, 2000, failing(100)), b)

	checkEqual(t, "components", len(r.Components), 2)
	checkOneEvaluationComponent(t, r, space.SourceTarget, nil, 50)
	checkEqual(t, "number of the evaluation component", evaluationComponents(r, space.SourceTarget)[0].Number, 0)
}
