package decide

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// decideFirstRound decides a round of 1,500 training samples in looptest.Shapes, with the default policy.
func decideFirstRound(t testing.TB, e *evidence.Evidence) *space.Round {
	t.Helper()
	return mustDecide(t, looptest.Shapes(), newPolicy(), nil, e, newBudget(1, 1500))
}

func TestAFailingSliceIsBoosted(t *testing.T) {
	r := decideFirstRound(t, darkMetalFails(t, 4000))

	checkBetween(t, "share of the failing slice", componentShare(r, darkMetal(t)), .1, .15)
}

func TestABoostGivesItsReason(t *testing.T) {
	r := decideFirstRound(t, darkMetalFails(t, 4000))

	reason := mustHaveComponent(t, r, darkMetal(t)).Reason
	checkContains(t, reason.Sentence, "background=metal ∧ light=low", "of deployment", "samples")
	checkAtMost(t, "q-value", reason.Q, .05)
	checkAtLeast(t, "z-score", reason.Z, 2.5)
	checkAtLeast(t, "lift", reason.Lift, 5)
	checkIncreasing(t, "lower bound, planted rate and upper bound", reason.Lower, .7, reason.Upper)
}

// The value is risk · prevalence^(1-b) · (rate - rate in deployment) · damping. Here risk and damping are 1, and b 0.7.
func TestTheValueOfASliceFollowsFromItsPrevalenceAndExcessFailures(t *testing.T) {
	prevalence, err := looptest.Shapes().Mass(darkMetal(t))
	if err != nil {
		t.Fatal(err)
	}

	r := decideFirstRound(t, darkMetalFails(t, 4000))

	reason := mustHaveComponent(t, r, darkMetal(t)).Reason
	checkAlmostEqual(t, "prevalence", reason.Prevalence, prevalence)
	checkAlmostEqual(t, "value", reason.Value, math.Pow(prevalence, .3)*(reason.Rate-r.FailureRate))
}

func TestARiskWeightScalesTheShareOfASlice(t *testing.T) {
	s := looptest.Shapes()
	e := plantedEvidence(t, s, 6000, .03, sliceRates{
		"background=metal light=low":    .4,
		"light=glare contrast=infrared": .4,
	})
	p := newPolicy()
	p.Shares.Cap = .5

	var shareByWeight []float64
	for _, weight := range []float64{.25, 1, 4} {
		s.Risks = []space.Risk{{Slice: looptest.Slice(t, s, "background", "metal"), Weight: weight}}
		r := mustDecide(t, s, p, nil, e, newBudget(1, 1500))
		checkEqual(t, "risk in the reason", mustHaveComponent(t, r, darkMetal(t)).Reason.Risk, weight)
		shareByWeight = append(shareByWeight, componentShare(r, darkMetal(t)))
	}

	checkIncreasing(t, "shares under risk weights of 1/4, 1 and 4", shareByWeight...)
}

// I4.
func TestARoundDoesNotDependOnTheOrderInWhichEvidenceArrived(t *testing.T) {
	e := plantedEvidence(t, looptest.Shapes(), 3000, .05, sliceRates{
		"background=metal light=low":     .6,
		"occlusion=strong rotation=r225": .8,
	})
	want := decideFirstRound(t, arriveRowByRow(e, 0))

	for seed := uint64(1); seed < 4; seed++ {
		checkSameRound(t, "another order", decideFirstRound(t, arriveRowByRow(e, seed)), want)
	}
}

// arriveRowByRow rebuilds evidence from single rows, with its lines in an order that depends on the seed.
func arriveRowByRow(e *evidence.Evidence, seed uint64) *evidence.Evidence {
	position := func(line int) uint64 { return sample.Mix64(seed<<32 | uint64(line)) }
	order := lists.Indices(e.Len())
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(position(a), position(b)) })

	var rows []evidence.Line
	for _, i := range order {
		line := evidence.LineAt(e, i)
		for n := range line.Rows {
			row := line
			row.Rows = 1
			row.Failures = 0
			if n < line.Failures {
				row.Failures = 1
			}
			rows = append(rows, row)
		}
	}
	return sortedEvidence(rows...)
}

// I4.
func TestARoundDoesNotDependOnWhetherTheSearchRunsConcurrently(t *testing.T) {
	s := looptest.Shapes()
	e := plantedEvidence(t, s, 3000, .05, sliceRates{
		"background=metal light=low":     .7,
		"occlusion=strong rotation=r225": .6,
	})
	decideBy := func(executor evidence.Executor) string {
		r, err := Arms{Stable: newPolicy()}.DecideEncoded(executor, s, nil, e, sample.Digest{}, newBudget(1, 1500), 1)
		if err != nil {
			t.Fatal(err)
		}
		if len(r.Components) < 2 {
			t.Fatal("the search found no slice")
		}
		return jsonOf(t, r)
	}

	sequential := decideBy(nil)
	concurrent := decideBy(looptest.Together)

	checkEqual(t, "round of a concurrent search", concurrent, sequential)
}

func jsonOf(t testing.TB, value any) string {
	t.Helper()
	text, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestEvaluationComponentsFollowTheEvaluationPlan(t *testing.T) {
	e := darkMetalFails(t, 4000)
	for name, quotaBy := range withAndWithoutQuotaBy("shape") {
		b := newBudget(1, 1500)
		b.QuotaBy = quotaBy
		b.Evaluation = space.EvaluationPlan{
			Target:  700,
			Mixture: 1000,
			Pinned:  []space.Pinned{{Slice: occludedAndRotated(t), Count: 40}},
		}

		r := mustDecide(t, looptest.Shapes(), newPolicy(), nil, e, b)

		t.Run(name+": a pinned set is drawn from its slice of the target", func(t *testing.T) {
			checkOneEvaluationComponent(t, r, space.SourcePinned, occludedAndRotated(t), 40)
		})
		t.Run(name+": target samples are drawn from the whole target", func(t *testing.T) {
			checkOneEvaluationComponent(t, r, space.SourceTarget, nil, 700)
		})
		t.Run(name+": mixture samples mirror the training components", func(t *testing.T) {
			training := trainingComponents(r)
			mixture := evaluationComponents(r, space.SourceMixture)
			if len(mixture) != len(training) {
				t.Fatalf("got %d components, want %d", len(mixture), len(training))
			}
			for i, got := range mixture {
				want := training[i]
				if !got.Fixed().Equal(want.Fixed()) || got.Share != want.Share || got.Over != want.Over {
					t.Errorf("got component %+v, want the distribution and share of %+v", got, want)
				}
				checkRoundedQuota(t, got.Quota, 1000*fraction(got.Share))
			}
		})
	}
}

// checkOneEvaluationComponent checks that a source has exactly one component, which draws from a slice of the target.
func checkOneEvaluationComponent(t *testing.T, r *space.Round, source space.Source, slice space.Slice, quota uint64) {
	t.Helper()
	got := evaluationComponents(r, source)
	if len(got) != 1 || !got[0].Fixed().Equal(slice) {
		t.Fatalf("got components %+v, want one of slice %v", got, slice)
	}
	checkEqual(t, "quota", got[0].Quota, quota)
	checkEqual(t, "distribution", got[0].Over, space.OverTarget)
}

func TestTheEffectiveSizeOfASampleFromTheTargetIsOne(t *testing.T) {
	p := newPolicy()
	p.Floor = 0

	r := mustDecide(t, looptest.Rig(), p, nil, nil, newBudget(1, 100))

	checkNear(t, "effective size", r.Effective, 1, 1e-9)
}

// The effective size is 1/Σ(π²/q), for the target π and the mixture q.
func TestTheEffectiveSizeOfASampleFollowsFromTheImportanceWeights(t *testing.T) {
	s := looptest.Rig()
	p := newPolicy()
	p.Floor = .6

	r := mustDecide(t, s, p, nil, nil, newBudget(1, 100))

	sampler := newSampler(t, s, r)
	sum := 0.0
	for _, x := range allowedScenarios(s, r.Base) {
		if target := sampler.Target(x.Codes); target > 0 {
			sum += target * target / sampler.Density(x.Codes)
		}
	}
	checkNear(t, "effective size", r.Effective, 1/sum, .01/sum)
	checkAtMost(t, "effective size", r.Effective, .95)
}

func TestAnInvalidBudgetIsRejected(t *testing.T) {
	type plan = space.EvaluationPlan
	unknownLevel := []space.Pinned{{Slice: levelSlice(0, 99), Count: 5}}
	for name, c := range map[string]struct {
		budget space.Budget
		field  string
	}{
		"round 0":                {space.Budget{Train: 5}, "budget.number"},
		"2^32 training samples":  {space.Budget{Number: 1, Train: sample.MaxQuota}, "budget.train"},
		"an unknown quota_by":    {space.Budget{Number: 1, Train: 5, QuotaBy: "colour"}, "quota_by"},
		"a conditional quota_by": {space.Budget{Number: 1, Train: 5, QuotaBy: "occluder_side"}, "quota_by"},
		"2^32 target samples": {
			space.Budget{Number: 1, Evaluation: plan{Target: sample.MaxQuota}},
			"evaluation.target",
		},
		"2^40 mixture samples": {
			space.Budget{Number: 1, Train: 5, Evaluation: plan{Mixture: 1 << 40}},
			"evaluation.mixture",
		},
		"a pinned set of an unknown level": {
			space.Budget{Number: 1, Evaluation: plan{Pinned: unknownLevel}},
			"evaluation.pinned[0].slice",
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Decide(looptest.Shapes(), newPolicy(), nil, nil, c.budget, 1)

			checkRejected(t, err, c.field)
		})
	}
}

func TestDecideRejectsAnInvalidPolicy(t *testing.T) {
	p := newPolicy()
	p.Shares.Base = 0

	_, err := Decide(looptest.Shapes(), p, nil, nil, newBudget(1, 1500), 1)

	checkRejected(t, err, "shares.base")
}

func TestEvidenceWithMoreFailuresThanRowsIsRejected(t *testing.T) {
	s := looptest.Shapes()
	e := plantedEvidence(t, s, 50, .5, nil)
	e.Failures[3] = e.Rows[3] + 1

	_, err := Decide(s, newPolicy(), nil, e, newBudget(1, 1500), 1)

	checkRejected(t, err, "evidence[3].failures")
}

// The target satisfies the constraints, so the error names the setting that moves the base away from it.
func TestAFloorThatMakesTheBaseUndrawableIsRejected(t *testing.T) {
	s := looptest.OneFactor(2)
	for i := range 12 {
		s.Factors = append(s.Factors, looptest.Categorical(fmt.Sprint("x", i), "a", .997, "b", .001, "c", .001, "d", .001))
		s.Constraints = append(s.Constraints, space.Constraint{Then: []space.LevelSet{levelSet(i+1, 0)}})
	}
	mustBeValid(t, s)
	p := newPolicy()
	p.Strategy = StrategyUniform

	_, err := Decide(s, p, nil, nil, newBudget(1, 1500), 1)

	checkRejected(t, err, "floor")
}
