package decide

import (
	"testing"

	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// This file specifies the round after a change of the space.

// decideAroundNewTarget decides a round in which the last of 60 levels fails, and the next round after the target of
// the first level has risen to 70%.
func decideAroundNewTarget(t *testing.T) (before, after *space.Round) {
	t.Helper()
	e := lastOfSixtyLevelsFails()
	before = mustDecide(t, looptest.OneFactor(60), newPolicy(), nil, e, newBudget(1, 1000))

	changed := looptest.OneFactor(60)
	changed.Version++
	levels := changed.Factors[0].Levels
	for l := range levels {
		levels[l].Target = .3 / 59
	}
	levels[0].Target = .7
	return before, mustDecide(t, changed, newPolicy(), before, e, newBudget(2, 1000))
}

// I9: the trust region limits changes that evidence causes, not those that a user makes.
func TestTheBaseFollowsANewTargetAtOnce(t *testing.T) {
	_, r := decideAroundNewTarget(t)

	floor := newPolicy().Floor
	checkNear(t, "share of the first level", space.LevelShare(r.Base[0], 0), (1-floor)*.7+floor/60, 1e-6)
}

func TestABoostSurvivesANewTarget(t *testing.T) {
	before, after := decideAroundNewTarget(t)

	boostBefore := mustHaveComponent(t, before, levelSlice(0, 59))
	boostAfter := mustHaveComponent(t, after, levelSlice(0, 59))
	checkAtLeast(t, "share of the boost", fraction(boostAfter.Share), fraction(boostBefore.Share/2))
}

func TestABoostEndsWhenTheSpaceCanNoLongerGenerateItsSlice(t *testing.T) {
	const (
		background = 1
		metal      = 4
		light      = 3
		low        = 0
	)
	first := decideFirstRound(t, plantedEvidence(t, looptest.Shapes(), 5000, .04, sliceRates{
		"background=metal light=low":     .7,
		"occlusion=strong rotation=r225": .7,
	}))
	checkAtLeast(t, "components of the first round", float64(len(first.Components)), 3)

	for name, change := range map[string]func(s *space.Space){
		"the slice is forbidden": func(s *space.Space) {
			s.Constraints = append(s.Constraints, forbid(levelSet(background, metal), levelSet(light, low)))
		},
		"its level is removed": func(s *space.Space) {
			f := &s.Factors[background]
			f.Levels = f.Levels[:metal]
			f.Levels[0].Target += .25
			s.Constraints = nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			changed := looptest.Shapes()
			change(changed)
			mustBeValid(t, changed)

			r := mustDecide(t, changed, newPolicy(), first, nil, newBudget(2, 1500))

			for _, c := range r.Components {
				if c.Slice.Level(background) == metal {
					t.Errorf("got component %+v, want none of background=metal", c)
				}
			}
		})
	}
}

func TestTheMemoryDropsSlicesThatTheSpaceNoLongerHas(t *testing.T) {
	s := looptest.OneFactor(3)
	e := evidenceByLevel(3, 5000, failing(100, 100, 1100))
	entry := func(slice space.Slice, damping float64, sentence string) space.Remembered {
		return space.Remembered{
			Slice:          slice,
			Round:          1,
			AnchorRows:     100,
			AnchorFailures: 50,
			Samples:        1000,
			Damping:        damping,
			Sentence:       sentence,
		}
	}
	quarantined := func(slice space.Slice, sentence string) space.Remembered {
		m := entry(slice, .25, sentence)
		m.Quarantined = true
		m.Until = 9
		return m
	}
	previous := mustDecide(t, s, newPolicy(), nil, e, newBudget(1, 1500))
	previous.Memory.Slices = []space.Remembered{
		quarantined(levelSlice(0, 1), "a valid slice"),
		quarantined(levelSlice(0, 7), "a removed level"),
		entry(levelSlice(4, 0), 1, "a removed factor"),
	}

	r := mustDecide(t, s, newPolicy(), previous, e, newBudget(2, 1500))

	for _, m := range r.Memory.Slices {
		if err := s.ValidateSlice("", m.Slice); err != nil {
			t.Errorf("the memory still has %v: %v", m.Slice, err)
		}
	}
}
