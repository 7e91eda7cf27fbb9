package decide

import (
	"fmt"
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// This file specifies how pins and bans change a round. policy_override_test.go specifies which of them are valid.

// decideForPress decides a first round of 10,000 samples from evidence in which darkGear fails.
func decideForPress(t *testing.T, s *space.Space, p *Policy) *space.Round {
	t.Helper()
	return mustDecide(t, s, p, nil, darkGearFails(), newBudget(1, 10_000))
}

func policyWithPins(pins ...space.Override) *Policy {
	p := newPolicy()
	p.Pins = pins
	return p
}

// darkGear fails in all 14 rounds. Bare hands are pinned from round 3, and the pin's last day is that of round 8. Low
// light is banned from round 6.
func TestOverridesTakeEffectAtOnceDespiteANarrowTrustRegion(t *testing.T) {
	s := pressSpace()
	p := newPolicy()
	p.Shares.TrustRegion = .01
	pin := pinOf(.25, "hand", "bare")
	pin.Author = "ann"
	pin.Reason = "hands are new"
	pin.Expires = "2030-01-31"
	ban := banOf("light", "low")
	ban.Reason = "the lamp is broken"
	lastDay := mustHaveLastDay(t, pin)

	rounds := map[int]*space.Round{}
	for number := 1; number <= 14; number++ {
		switch number {
		case 3:
			p.Pins = []space.Override{pin}
		case 6:
			p.Bans = []space.Override{ban}
		}
		b := newBudget(number, 10_000)
		b.Day = lastDay - 8 + number
		r := mustDecide(t, s, p, rounds[number-1], darkGearFails(), b)
		rounds[number] = r

		checkAtMost(t, fmt.Sprint("divergence of round ", number), r.KL, p.Shares.TrustRegion)
		if number <= 8 {
			checkOverrides(t, s, p, r)
		}
	}

	t.Run("before the overrides only the failing slice has a component", func(t *testing.T) {
		for number := 1; number <= 2; number++ {
			mustHaveComponent(t, rounds[number], darkGear(t))
			checkNoComponent(t, rounds[number], bareHand())
		}
	})
	t.Run("a pin has its full share from its first round to its last day", func(t *testing.T) {
		for number := 3; number <= 8; number++ {
			c := mustHaveComponent(t, rounds[number], bareHand())
			checkEqual(t, fmt.Sprint("samples in round ", number), c.Quota, 2500)
			checkContains(t, c.Reason.Sentence,
				"hand=bare is pinned at 25% by ann (hands are new), until 2030-01-31: whatever the evidence says")
		}
	})
	t.Run("an expired pin gives up its share step by step", func(t *testing.T) {
		c := mustHaveComponent(t, rounds[9], bareHand())
		checkEqual(t, "pin in the reason", c.Reason.Pin, nil)
		checkContains(t, c.Reason.Sentence, "is no longer protected or pinned")
		checkIncreasing(t, "shares in rounds 12 and 9", componentShare(rounds[12], bareHand()), fraction(c.Share))
	})
	t.Run("every round after a pin's last day notes its end", func(t *testing.T) {
		checkNoteFromRound(t, rounds, 9, "The pin of hand=bare by ann (hands are new), until 2030-01-31 is over")
	})
	t.Run("a ban ends a boost inside its slice in its first round", func(t *testing.T) {
		for number := 6; number <= 14; number++ {
			checkNoComponent(t, rounds[number], darkGear(t))
		}
	})
	t.Run("every round under a ban notes it", func(t *testing.T) {
		checkNoteFromRound(t, rounds, 6, "light=low is banned (the lamp is broken): neither it nor anything inside it")
	})
}

// checkNoteFromRound checks that the rounds from the given number on have a note, and that earlier ones do not.
func checkNoteFromRound(t *testing.T, rounds map[int]*space.Round, first int, text string) {
	t.Helper()
	for number, r := range rounds {
		if number >= first {
			checkNote(t, r, text)
		} else {
			checkNoNote(t, r, text)
		}
	}
}

func TestASmallPinTakesItsShareFromTheBase(t *testing.T) {
	s := pressSpace()
	withoutPin := mustHaveComponent(t, decideForPress(t, s, newPolicy()), darkGear(t))
	p := policyWithPins(pinOf(.1, "hand", "bare"))

	r := decideForPress(t, s, p)

	checkOverrides(t, s, p, r)
	checkNear(t, "share of the boost", fraction(mustHaveComponent(t, r, darkGear(t)).Share), fraction(withoutPin.Share), 1e-9)
}

func TestALargePinTakesFromBoostsOnceTheBaseIsAtItsMinimum(t *testing.T) {
	s := pressSpace()
	withoutPin := componentShare(decideForPress(t, s, newPolicy()), darkGear(t))
	p := policyWithPins(pinOf(.6, "hand", "bare"))

	r := decideForPress(t, s, p)

	checkOverrides(t, s, p, r)
	checkNear(t, "share of the base", componentShare(r, nil), p.Shares.Base, 1e-9)
	checkIncreasing(t, "0, and the boost with and without the pin", 0, componentShare(r, darkGear(t)), withoutPin)
}

func TestAPinInsideAProtectedSliceCountsTowardsItsShare(t *testing.T) {
	s := protectedPressSpace(.3)
	for pinned, needsComponent := range map[float64]bool{.05: true, .29: false, .3: false, .5: false} {
		t.Run(fmt.Sprint(pinned, " pinned"), func(t *testing.T) {
			p := policyWithPins(pinOf(pinned, "hand", "bare", "light", "low"), pinOf(.05, "part", "gear"))

			r := decideForPress(t, s, p)

			checkOverrides(t, s, p, r)
			checkProtectedSlicesAndPinnedFactors(t, s, r, 1e-8)
			checkEqual(t, "the protected slice has a component", componentOf(r, bareHand()) != nil, needsComponent)
		})
	}
}

// decideWithAndWithoutBan decides two rounds from evidence in which darkGear and bare hands in glare fail. One of them
// bans darkGear.
func decideWithAndWithoutBan(t *testing.T) (withBan, withoutBan *space.Round) {
	t.Helper()
	s := pressSpace()
	e := darkGearFails()
	for i := range e.Len() {
		if bareHandInGlare(t).Matches(evidence.LineAt(e, i).Codes) {
			e.Failures[i] = 200
		}
	}
	p := newPolicy()
	p.Shares.Cap = 1
	withoutBan = mustDecide(t, s, p, nil, e, newBudget(1, 10_000))
	mustHaveComponent(t, withoutBan, darkGear(t))

	p.Bans = []space.Override{banOf("part", "gear", "light", "low")}
	withBan = mustDecide(t, s, p, nil, e, newBudget(1, 10_000))
	checkOverrides(t, s, p, withBan)
	return withBan, withoutBan
}

func bareHandInGlare(t *testing.T) space.Slice {
	return looptest.Slice(t, pressSpace(), "hand", "bare", "light", "glare")
}

func TestTheShareOfABannedSliceGoesToOtherBoosts(t *testing.T) {
	withBan, withoutBan := decideWithAndWithoutBan(t)

	other := bareHandInGlare(t)
	checkIncreasing(t, "0, and another boost without and with the ban",
		0, componentShare(withoutBan, other), componentShare(withBan, other))
}

func TestTheRowsOfABannedSliceStillCount(t *testing.T) {
	withBan, withoutBan := decideWithAndWithoutBan(t)

	checkEqual(t, "rows of evidence", withBan.EvidenceRows, withoutBan.EvidenceRows)
	checkEqual(t, "failure rate", withBan.FailureRate, withoutBan.FailureRate)
}

func TestARoundDoesNotBlameTheConstraintsForABan(t *testing.T) {
	withBan, _ := decideWithAndWithoutBan(t)

	checkNoNote(t, withBan, "all but forbid")
}
