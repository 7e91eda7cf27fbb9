package decide

import (
	"testing"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// forEachPinnedSpace runs a test on variants of looptest.Rig that pin different kinds of factor.
func forEachPinnedSpace(t *testing.T, test func(*testing.T, *space.Space)) {
	pin := looptest.PinnedSpace
	neverStriped := looptest.Rig()
	neverStriped.Factors[3].Levels[0].Target = 1
	neverStriped.Factors[3].Levels[1].Target = 0

	for name, s := range map[string]*space.Space{
		"a categorical factor":           pin(looptest.Rig(), "glove", "yes"),
		"a parent of absent factors":     pin(looptest.Rig(), "glove", "no"),
		"a conditional factor":           pin(looptest.Rig(), "glove_colour", "red"),
		"a numeric factor":               pin(looptest.Rig(), "distance", "far"),
		"a factor with many levels":      pin(looptest.Rig(), "tool", "tA"),
		"a level without a target share": pin(neverStriped, "stripe", "on"),
		"two factors":                    pin(pin(looptest.Rig(), "glove", "yes"), "tilt", "level"),
	} {
		t.Run(name, func(t *testing.T) {
			mustBeValid(t, s)
			test(t, s)
		})
	}
}

// I9.
func TestEverySampleHasTheLevelOfAPinnedFactor(t *testing.T) {
	forEachPinnedSpace(t, func(t *testing.T, s *space.Space) {
		pins := space.PinnedLevels(s)
		b := newBudget(1, 300)
		b.Evaluation = space.EvaluationPlan{Target: 300, Mixture: 300}
		for _, strategy := range []string{StrategyHone, StrategyUniform} {
			p := newPolicy()
			p.Strategy = strategy

			r := mustDecide(t, s, p, nil, nil, b)

			for _, x := range append(scenariosOf(t, s, r, sample.Train), scenariosOf(t, s, r, sample.Evaluation)...) {
				if violatesAPin(pins, x.Codes) {
					t.Fatalf("strategy %s drew %v, although the space pins %v", strategy, x.Codes, pins)
				}
			}
		}
	})
}

func TestTheSizeOfASpaceCountsOnlyThePinnedLevel(t *testing.T) {
	forEachPinnedSpace(t, func(t *testing.T, s *space.Space) {
		all := looptest.Enumerate(s, space.BaseMarginals(s, 1))
		possible := lists.Count(all, func(x looptest.Weighted) bool { return x.P > 0 })

		checkEqual(t, "size", s.Size(), float64(possible))
	})
}

// Failures at other levels concern samples that cannot be generated.
func TestOnlyEvidenceAtThePinnedLevelAffectsARound(t *testing.T) {
	s := looptest.PinnedSpace(looptest.Shapes(), "light", "day")
	light := s.Factor("light")
	e := plantedEvidence(t, looptest.Shapes(), 12_000, .04, sliceRates{
		"background=metal light=low":               .7,
		"occlusion=strong rotation=r225 light=day": .9,
	})

	r := mustDecide(t, s, newPolicy(), nil, e, newBudget(1, 1500))

	t.Run("a slice that fails there is boosted, without the pinned factor", func(t *testing.T) {
		mustHaveComponent(t, r, occludedAndRotated(t))
		for _, c := range r.Components {
			if c.Slice.Level(light) >= 0 || c.Slice.Level(s.Factor("background")) >= 0 {
				t.Errorf("%s is boosted", s.Describe(c.Slice))
			}
		}
	})
	t.Run("the round still records all of its evidence", func(t *testing.T) {
		checkEqual(t, "rows", r.EvidenceRows, e.TotalRows())
		checkEqual(t, "digest", r.Evidence, e.Digest())
	})
	t.Run("the rows at the pinned level alone give the same round", func(t *testing.T) {
		var atPin evidence.Evidence
		for i := range e.Len() {
			if int(e.Codes[light][i]) == *s.Factors[light].Pin {
				atPin.Append(evidence.LineAt(e, i))
			}
		}

		want := mustDecide(t, s, newPolicy(), nil, &atPin, newBudget(1, 1500))
		want.Evidence = r.Evidence
		want.EvidenceRows = r.EvidenceRows

		checkSameRound(t, "round", r, want)
	})
}

// decideAfterPinningGlare boosts darkMetal, pins light=glare, and returns the next round, which has quotas by light.
func decideAfterPinningGlare(t *testing.T) (*space.Space, *space.Round) {
	t.Helper()
	e := darkMetalFails(t, 6000)
	first := decideFirstRound(t, e)
	mustHaveComponent(t, first, darkMetal(t))

	s := looptest.PinnedSpace(looptest.Shapes(), "light", "glare")
	b := newBudget(2, 1500)
	b.QuotaBy = "light"
	return s, mustDecide(t, s, newPolicy(), first, e, b)
}

func TestPinningAFactorEndsABoostAtAnotherLevel(t *testing.T) {
	s, r := decideAfterPinningGlare(t)

	for _, c := range r.Components {
		if c.Slice.Level(s.Factor("light")) >= 0 {
			t.Errorf("%s is still boosted", s.Describe(c.Slice))
		}
	}
}

func TestQuotaByAPinnedFactorGivesEverySampleToThePinnedLevel(t *testing.T) {
	s, r := decideAfterPinningGlare(t)

	glare := *s.Factors[s.Factor("light")].Pin
	checkEqual(t, "training samples", r.Quota(sample.Train), 1500)
	for _, c := range r.Components {
		if c.By == nil || c.By.Level != glare {
			t.Errorf("component %d: got a quota of %+v, want one of level %d", c.Number, c.By, glare)
		}
	}
}
