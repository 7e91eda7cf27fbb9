package decide

import (
	"fmt"
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// protectionCase is a strategy, and the protected share of bare hands.
type protectionCase struct {
	strategy string
	share    float64
}

func (c protectionCase) String() string { return fmt.Sprintf("%s, %v protected", c.strategy, c.share) }

func (c protectionCase) decide(t *testing.T) *space.Round {
	t.Helper()
	s := protectedPressSpace(c.share)
	mustBeValid(t, s)
	p := newPolicy()
	p.Strategy = c.strategy
	return decideForPress(t, s, p)
}

// bareHandShare returns the share of bare hands in their own component and in the base. Those in boosts do not count.
func bareHandShare(r *space.Round) float64 {
	return componentShare(r, bareHand()) + componentShare(r, nil)*space.LevelShare(r.Base[0], 1)
}

// I9.
func TestAProtectedSliceGetsWhatTheBaseMayLackOfItsShare(t *testing.T) {
	for _, c := range []protectionCase{
		{StrategyHone, .2},
		{StrategyHone, .6},
		{StrategyHone, .9},
		{StrategyUniform, .6},
		{StrategyUniform, .9},
	} {
		t.Run(c.String(), func(t *testing.T) {
			r := c.decide(t)

			own := mustHaveComponent(t, r, bareHand())
			checkBetween(t, "expected share of the slice", bareHandShare(r), c.share, c.share+.06)
			checkRoundedQuota(t, own.Quota, 10_000*fraction(own.Share))
			checkContains(t, own.Reason.Sentence,
				"hand=bare is protected (a hand must be seen before the press closes): whatever the evidence says")
			checkEqual(t, "rows in the reason", own.Reason.Rows, 2400)
			checkEqual(t, "failures in the reason", own.Reason.Failures, 340)
			checkEqual(t, "value in the reason", own.Reason.Value, 0)
		})
	}
}

func TestAProtectedSliceGetsOnlyANoteIfTheBaseHasEnoughOfIt(t *testing.T) {
	for _, c := range []protectionCase{{StrategyHone, .01}, {StrategyUniform, .01}, {StrategyUniform, .2}} {
		t.Run(c.String(), func(t *testing.T) {
			r := c.decide(t)

			checkNoComponent(t, r, bareHand())
			checkAtLeast(t, "share of the slice", bareHandShare(r), c.share)
			checkNote(t, r, "hand=bare is protected, and has")
			checkEqual(t, "notes about the slice", len(notesWith(r, "hand=bare")), 1)
		})
	}
}

func TestAProtectedSliceLeavesRoomForBoosts(t *testing.T) {
	for _, c := range []protectionCase{{StrategyHone, .01}, {StrategyHone, .2}, {StrategyHone, .6}} {
		t.Run(c.String(), func(t *testing.T) {
			mustHaveComponent(t, c.decide(t), darkGear(t))
		})
	}
}

func darkBareHand(t *testing.T) space.Slice {
	return looptest.Slice(t, pressSpace(), "hand", "bare", "light", "low")
}

// overlappingProtectedSlices returns a space whose protected slices nest and overlap.
func overlappingProtectedSlices(t *testing.T) *space.Space {
	s := protectedPressSpace(.3)
	s.Protected = append(s.Protected,
		space.Protected{Slice: darkBareHand(t), Share: .2},
		space.Protected{Slice: darkGear(t), Share: .1},
		space.Protected{Slice: looptest.Slice(t, s, "light", "low"), Share: .25}, // contains the two before it
	)
	mustBeValid(t, s)
	return s
}

// I9.
func TestOverlappingProtectedSlicesAllKeepTheirShares(t *testing.T) {
	s := overlappingProtectedSlices(t)

	r := decideForPress(t, s, newPolicy())

	checkProtectedSlicesAndPinnedFactors(t, s, r, 1e-8)
}

func TestANarrowProtectedSliceCountsTowardsAWiderOne(t *testing.T) {
	s := overlappingProtectedSlices(t)

	r := decideForPress(t, s, newPolicy())

	wide := mustHaveComponent(t, r, bareHand())
	narrow := mustHaveComponent(t, r, darkBareHand(t))
	checkAtMost(t, "share of both components of bare hands", fraction(wide.Share+narrow.Share), .3)
	checkNoComponent(t, r, looptest.Slice(t, s, "light", "low"))
}

func TestASliceThatFailsAndIsProtectedGivesBothReasons(t *testing.T) {
	r := decideForPress(t, overlappingProtectedSlices(t), newPolicy())

	reason := mustHaveComponent(t, r, darkGear(t)).Reason
	checkIncreasing(t, "0 and the slice's value", 0, reason.Value)
	checkContains(t, reason.Sentence, "fails", "is protected: whatever")
}

// Bare hands are protected in rounds 3 to 6 of 12.
func TestProtectionTakesEffectAtOnceDespiteANarrowTrustRegion(t *testing.T) {
	protected := protectedPressSpace(.5)
	p := newPolicy()
	p.Shares.TrustRegion = .001

	rounds := map[int]*space.Round{}
	for number := 1; number <= 12; number++ {
		s := pressSpace()
		if number >= 3 && number <= 6 {
			s = protected
		}
		rounds[number] = mustDecide(t, s, p, rounds[number-1], darkGearFails(), newBudget(number, 10_000))
	}

	t.Run("the slice has no component before it is protected", func(t *testing.T) {
		checkNoComponent(t, rounds[1], bareHand())
		checkNoComponent(t, rounds[2], bareHand())
	})
	t.Run("it has its full share from the first protected round", func(t *testing.T) {
		for number := 3; number <= 6; number++ {
			checkProtectedSlicesAndPinnedFactors(t, protected, rounds[number], 1e-8)
			checkAtMost(t, fmt.Sprint("divergence of round ", number), rounds[number].KL, .001)
		}
	})
	t.Run("afterwards it gives up its share step by step", func(t *testing.T) {
		reason := mustHaveComponent(t, rounds[8], bareHand()).Reason
		checkContains(t, reason.Sentence, "hand=bare is no longer protected or pinned; its share is being handed back")
		checkEqual(t, "protected share in the reason", reason.Protected, 0)
	})
	t.Run("damping ignores it, because it never failed", func(t *testing.T) {
		for number, r := range rounds {
			checkEqual(t, fmt.Sprint("memory of round ", number), findMemoryEntry(&r.Memory, bareHand()), nil)
		}
	})
}

// fragileProtectedSlice returns a space whose protected slice is allowed only if 12 other factors have their first
// level. In the target they always do, but in a uniform base almost never.
func fragileProtectedSlice(t *testing.T) *space.Space {
	s := looptest.OneFactor(2)
	for i := range 12 {
		s.Factors = append(s.Factors, looptest.Categorical(fmt.Sprint("x", i), "a", .997, "b", .001, "c", .001, "d", .001))
		s.Constraints = append(s.Constraints, implies(levelSet(0, 0), levelSet(i+1, 0)))
	}
	s.Protected = []space.Protected{{Slice: levelSlice(0, 0), Share: .1}}
	mustBeValid(t, s)
	return s
}

func TestAFloorThatMakesAProtectedSliceUndrawableIsRejected(t *testing.T) {
	p := newPolicy()
	p.Strategy = StrategyUniform

	_, err := Decide(fragileProtectedSlice(t), p, nil, nil, newBudget(1, 100), 1)

	checkRejected(t, err, "floor", "the protected slice f=l0")
}

func TestAProtectedSliceThatOnlyTheTargetAllowsIsAcceptedWithoutAFloor(t *testing.T) {
	p := newPolicy()
	p.Floor = 0

	if _, err := Decide(fragileProtectedSlice(t), p, nil, nil, newBudget(1, 100), 1); err != nil {
		t.Error(err)
	}
}

// Elsewhere, a boost below shares.smallest is dropped at once.
func TestAFadingBoostIsKeptWhileTheProtectedSliceAroundItNeedsIt(t *testing.T) {
	s := protectedPressSpace(.2)
	p := newPolicy()
	p.Shares.Smallest = .04
	p.Shares.TrustRegion = .003
	p.Damping.Samples = 1e12

	var previous *space.Round
	keptBelowSmallest := false
	for number := 1; number <= 16; number++ {
		e := darkBareHandFails(16)
		if number <= 4 {
			e = darkBareHandFails(700)
		}
		// Real failures would add a replay, which lies outside the trust region.
		e.Origin = slices.Repeat([]evidence.Origin{evidence.Synthetic}, len(e.Origin))

		r := mustDecide(t, s, p, previous, e, newBudget(number, 10_000))

		checkProtectedSlicesAndPinnedFactors(t, s, r, 1e-8)
		if previous != nil {
			checkNear(t, "recorded divergence", r.KL, enumeratedDivergence(t, s, r, previous), 2e-4)
		}
		if share := componentShare(r, darkBareHand(t)); share > 0 && share < p.Shares.Smallest {
			keptBelowSmallest = true
		}
		previous = r
	}

	checkEqual(t, "some round kept the boost below shares.smallest", keptBelowSmallest, true)
	checkNoComponent(t, previous, darkBareHand(t))
}

// darkBareHandFails returns 800 rows for each hand and light. darkBareHand has the given failures, and the others 16.
func darkBareHandFails(failures int64) *evidence.Evidence {
	var lines []evidence.Line
	for hand := range space.Code(2) {
		for light := range space.Code(3) {
			l := realLine(800, 16, hand, light, space.Unknown)
			if hand == 1 && light == 0 {
				l.Failures = failures
			}
			lines = append(lines, l)
		}
	}
	return sortedEvidence(lines...)
}

// I9.
func TestEveryRoundHasTheProtectedShareOfItsSamples(t *testing.T) {
	s := protectedPressSpace(.08)
	for _, size := range []uint64{13, 100, 1000} {
		for seed := range uint64(20) {
			r := mustDecideWithSeed(t, s, newPolicy(), nil, darkGearFails(), newBudget(1, size), seed)

			sampler := newSampler(t, s, r)
			bareHands := 0
			for _, c := range r.Components {
				bareHands += lists.Count(firstScenarios(t, sampler, c, c.Quota), func(x space.Scenario) bool { return x.Codes[0] == 1 })
			}
			checkAtLeast(t, fmt.Sprint("bare hands among ", size), float64(bareHands), .08*float64(size))
		}
	}
}
