package decide

import (
	"fmt"
	"math"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/tests/long"
)

// scriptedStrategy proposes whatever the test has stored in next.
type scriptedStrategy struct{ next *proposal }

func (scriptedStrategy) floor(p *Policy) float64               { return p.Floor }
func (s scriptedStrategy) propose(*decision) (proposal, error) { return *s.next, nil }

// scriptedPolicy returns a policy, and the proposal that its strategy makes. It registers that strategy in the table
// that all tests read, so the test must not be parallel.
func scriptedPolicy(t *testing.T) (*Policy, *proposal) {
	p := newPolicy()
	p.Strategy = "scripted"
	next := &proposal{}
	strategies[p.Strategy] = scriptedStrategy{next}
	t.Cleanup(func() { delete(strategies, p.Strategy) })
	return p, next
}

// curriculumShare returns the share of the training components that draw from the curriculum.
func curriculumShare(r *space.Round) float64 {
	return fraction(totalShare(lists.Filter(trainingComponents(r), isOverCurriculum)))
}

func isOverCurriculum(c space.Component) bool { return c.Over == space.OverCurriculum }

// checkCurriculum checks that a round has a curriculum exactly if a training component draws from it, and that the
// curriculum keeps pinned factors at their levels.
func checkCurriculum(t rapid.TB, s *space.Space, r *space.Round) {
	t.Helper()
	checkEqual(t, "the round has a curriculum", r.Curriculum != nil, curriculumShare(r) > 0)
	if r.Curriculum == nil {
		evaluation := lists.Filter(evaluationComponents(r, space.SourceMixture), isOverCurriculum)
		checkEqual(t, "evaluation samples of a missing curriculum", totalQuota(evaluation), 0)
		return
	}

	for f, factor := range s.Factors {
		if factor.Pin != nil {
			checkEqual(t, "mass of the pin of "+factor.Name, space.LevelMass(r.Curriculum[f], *factor.Pin), space.Whole)
		}
	}
}

// curriculumFromEvidence returns the level shares of the curriculum that a schedule derives from two model versions.
// Level 0 fails rarely in both, and level 1 often. Level 2 has improved, and level 3 has become worse.
func curriculumFromEvidence(t *testing.T, schedule string) []float64 {
	t.Helper()
	e := evidenceByLevel(4, 2000, failing(100, 400, 100, 200))
	for level, failures := range []int64{100, 400, 300, 40} {
		e.Append(aged(1, syntheticLine(2000, failures, space.Code(level))))
	}
	p := newPolicy()
	p.Floor = 0
	p.Search.Slices = 0
	p.Curriculum.Share = .2
	p.Curriculum.Schedule = schedule

	r := mustDecide(t, looptest.OneFactor(4), p, nil, e, newBudget(5, 1500))

	c := r.Find(sample.Train, 1)
	if c == nil || !isOverCurriculum(*c) {
		t.Fatalf("got components %+v, want the base and a curriculum", r.Components)
	}
	checkNear(t, "share of the curriculum", fraction(c.Share), .2, 1e-6)
	checkIncreasing(t, "effective size of a sample, between its bounds", .5, r.Effective, 1)
	return lists.Tabulate(4, func(level int) float64 { return space.LevelShare(r.Curriculum[0], level) })
}

func TestTheEvidenceCurriculumFavoursLevelsThatFail(t *testing.T) {
	share := curriculumFromEvidence(t, ScheduleEvidence)

	checkIncreasing(t, "levels in the order of their failure rates", share[0], share[3], share[1])
	checkIncreasing(t, "1.8 times the best level, and the worst", 1.8*share[0], share[1])
}

func TestTheProgressCurriculumFavoursLevelsWhoseFailureRateHasChanged(t *testing.T) {
	share := curriculumFromEvidence(t, ScheduleProgress)

	checkIncreasing(t, "1.8 times an unchanged level, and an improved one", 1.8*share[0], share[2])
	checkIncreasing(t, "1.5 times an unchanged level, and a worsened one", 1.5*share[0], share[3])
	checkNear(t, "an unchanged level that fails often", share[1], share[0], 1e-6)
}

func TestTheProgressCurriculumIsNeutralWithoutAnEarlierModelVersion(t *testing.T) {
	d := &decision{evidence: evidenceByLevel(3, 5000, failing(100, 100, 1100)), policy: newPolicy()}

	odds := d.objectives()[0].tilt(looptest.OneFactor(3), true /* by progress */)[0]

	for level, got := range odds {
		checkEqual(t, fmt.Sprint("odds of level ", level), got, 1)
	}
}

// The strategy favours the first of four levels, from round 6 avoids it, and from round 15 wants no curriculum.
func TestACurriculumMovesAsFastAsTheTrustRegionAllows(t *testing.T) {
	s := looptest.OneFactor(4)
	p, next := scriptedPolicy(t)
	p.Shares.TrustRegion = .01
	rounds := map[int]*space.Round{}

	for number := 1; number <= 20; number++ {
		switch number {
		case 1:
			*next = proposal{curriculum: .4, tilt: [][]float64{{4, 1, 1, 1}}}
		case 6:
			next.tilt = [][]float64{{.25, 1, 1, 1}}
		case 15:
			next.curriculum = 0
		}
		b := newBudget(number, 1000)
		b.Evaluation.Mixture = 100
		rounds[number] = mustDecide(t, s, p, rounds[number-1], nil, b)
		checkCurriculum(t, s, rounds[number])
	}

	firstLevel := func(number int) float64 { return space.LevelShare(rounds[number].Curriculum[0], 0) }
	t.Run("the first round has no previous mixture to stay near", func(t *testing.T) {
		for _, number := range []int{1, 5} {
			checkNear(t, "share of the curriculum", curriculumShare(rounds[number]), .4, 1e-6)
			checkNear(t, "share of the first level", firstLevel(number), 4./7, 1e-6)
		}
	})
	t.Run("a step towards another curriculum uses the whole trust region", func(t *testing.T) {
		checkBetween(t, "share of the first level", firstLevel(6), .3, .57)
		checkAtMost(t, "step", rounds[6].Step, .9)
		checkNear(t, "divergence", rounds[6].KL, .01, 1e-4)
	})
	t.Run("the steps reach the other curriculum", func(t *testing.T) {
		checkNear(t, "share of the first level", firstLevel(14), 1./13, 1e-6)
	})
	t.Run("an unwanted curriculum ends", func(t *testing.T) {
		checkEqual(t, "share of the curriculum", curriculumShare(rounds[20]), 0)
	})
	t.Run("no step leaves the trust region", func(t *testing.T) {
		for number := 2; number <= 20; number++ {
			kl := enumeratedDivergence(t, s, rounds[number], rounds[number-1])
			checkAtMost(t, fmt.Sprint("divergence of round ", number), kl, .0101)
			checkNear(t, fmt.Sprint("recorded divergence of round ", number), rounds[number].KL, kl, 2e-4)
		}
	})
}

// I4, I9.
func TestRoundsWithAnyCurriculumAreReproducibleAndKeepTheInvariants(t *testing.T) {
	long.Medium(t)
	seen := caseCounts{}
	p, next := scriptedPolicy(t)

	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 4, 4)
		for range rapid.IntRange(0, 1).Draw(t, "protected") {
			s.Protected = []space.Protected{{Slice: looptest.DrawSlice(t, s, 2), Share: drawOneOf(t, "share", .01, .3)}}
			if s.Validate() != nil {
				s.Protected = nil
			}
		}
		p.Shares.TrustRegion = drawOneOf(t, "trust region", 1, .001, .05)
		p.Shares.Base = drawOneOf(t, "base", .35, .05)
		p.Shares.Boosted = .5

		var previous *space.Round
		for number := 1; number <= 4; number++ {
			*next = drawProposal(t, s, p)
			b := drawBudget(t, s, number)
			b.Train = max(b.Train, 1)

			r, err := Decide(s, p, previous, nil, b, propertySeed)
			if isUndrawable(t, err) {
				return
			}

			checkInvariants(t, s, p, previous, &r, b)
			checkCurriculum(t, s, &r)
			checkSameRound(t, "I4: decided again", mustDecideWithSeed(t, s, p, previous, nil, b, propertySeed), &r)
			seen.addIf("curricula", r.Curriculum != nil)
			seen.addIf("shortened steps", r.Step < 1)
			previous = &r
		}
	})

	seen.require(t, "curricula", "shortened steps")
}

// drawProposal draws a curriculum with any odds, and perhaps a boost.
func drawProposal(t *rapid.T, s *space.Space, p *Policy) proposal {
	drawn := proposal{curriculum: drawOneOf(t, "curriculum", 0, .2, .5, 1), tilt: make([][]float64, len(s.Factors))}
	for f := range s.Factors {
		if rapid.Bool().Draw(t, "tilt") {
			for range s.Factors[f].Levels {
				drawn.tilt[f] = append(drawn.tilt[f], drawOneOf(t, "odds", 0, .5, 1, 2, 50, math.Inf(1)))
			}
		}
	}

	slice := looptest.DrawSlice(t, s, 2)
	wantsBoost := rapid.Bool().Draw(t, "boost")
	if !wantsBoost || s.ValidateSlice("", slice) != nil {
		return drawn
	}
	drawable, err := space.NewFeasibility(s).Drawable(space.BaseWithinTarget(s, p.Floor), slice)
	if drawable && err == nil {
		drawn.boosts = []mixturePart{{
			cell:   evidence.Cell{Slice: slice, N: 100, K: 50},
			share:  .1,
			reason: &space.Reason{Value: 1, P: 1, Q: 1},
		}}
	}
	return drawn
}
