package decide

import (
	"fmt"
	"testing"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// lastOfSixtyLevelsFails returns evidence on looptest.OneFactor(60).
func lastOfSixtyLevelsFails() *evidence.Evidence {
	return evidenceByLevel(60, 300, func(level int) int64 {
		if level == 59 {
			return 200
		}
		return 6
	})
}

// roundsInANarrowTrustRegion returns 20 rounds by their numbers, under a trust region of 0.02. The last of 60 levels
// fails in the evidence of rounds 2 to 10.
func roundsInANarrowTrustRegion(t *testing.T) (*space.Space, map[int]*space.Round) {
	s := looptest.OneFactor(60)
	p := newPolicy()
	p.Shares.TrustRegion = .02
	p.Damping.Samples = 1e12

	rounds := map[int]*space.Round{}
	for number := 1; number <= 20; number++ {
		e := evidenceByLevel(60, 300, failing(6))
		if number >= 2 && number <= 10 {
			e = lastOfSixtyLevelsFails()
		}
		rounds[number] = mustDecide(t, s, p, rounds[number-1], e, newBudget(number, 1500))
	}
	return s, rounds
}

// I9.
func TestAShortenedStepEndsAtTheEdgeOfTheTrustRegion(t *testing.T) {
	s, rounds := roundsInANarrowTrustRegion(t)

	shortened := 0
	for number := 2; number <= 20; number++ {
		what := fmt.Sprint("divergence of round ", number)
		kl := enumeratedDivergence(t, s, rounds[number], rounds[number-1])
		checkAtMost(t, what, kl, 1.02*.02)
		if rounds[number].Step < 1 {
			shortened++
			checkNear(t, what, kl, .02, .0005)
		}
	}
	checkAtLeast(t, "shortened steps", float64(shortened), 4)
}

func TestTheTrustRegionDelaysABoostAndItsEndButPreventsNeither(t *testing.T) {
	_, rounds := roundsInANarrowTrustRegion(t)

	boost := func(number int) float64 { return componentShare(rounds[number], levelSlice(0, 59)) }
	checkIncreasing(t, "share after one step, between its bounds", .01, boost(2), .1)
	checkAtLeast(t, "share after nine steps", boost(10), .14)
	checkEqual(t, "share ten rounds after the failures ended", boost(20), 0)
}

// The divergence is convex in the step λ, so λ = limit/KL(to || from) always lies inside the trust region.
func TestAStepIsAtLeastAsLongAsConvexityGuarantees(t *testing.T) {
	s := looptest.Rig()
	parts := overlappingParts()
	from := weightsOf(nil, .8, .15, .05, 0)
	to := weightsOf(nil, .4, .05, .25, .3)
	d := decisionWithBase(s, space.BaseMarginals(s, .2), 3)
	d.policy = newPolicy()
	d.policy.Shares.Smallest = space.MinShare
	divergence := divergenceFrom(t, d, parts, from, to)
	wholeWay := divergence(to)

	for _, guaranteed := range []float64{.9, .5, .1, .01} {
		t.Run(fmt.Sprint("λ=", guaranteed), func(t *testing.T) {
			limit := guaranteed * wholeWay
			d.policy.Shares.TrustRegion = limit
			between := lists.Tabulate(len(parts), func(i int) float64 {
				return (1-guaranteed)*from.shares[i] + guaranteed*to.shares[i]
			})
			checkAtMost(t, "divergence of the guaranteed step", divergence(weightsOf(nil, between...)), limit)

			if _, err := d.approach(parts, from, to, &protection{}); err != nil {
				t.Fatal(err)
			}

			checkAtMost(t, "divergence", d.round.KL, limit)
			checkAtLeast(t, "step", d.round.Step, guaranteed)
			if guaranteed <= .1 { // the guarantee is weakest for narrow regions
				checkAtLeast(t, "step", d.round.Step, 2*guaranteed)
			}
		})
	}
}
