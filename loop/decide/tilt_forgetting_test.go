package decide

import (
	"slices"
	"testing"

	"hone/loop/evidence"
	"hone/loop/space"
)

// This file specifies the tilt of campaigns that follow deployment (Budget.Forget). The tests of package tilting add
// failing regions, labelled objects and a simulation of a year.

// following decides the rounds of such a campaign in glyphSpace.
type following struct {
	t          *testing.T
	policy     *Policy
	byLikeness bool
	round      *space.Round
}

func newFollowing(t *testing.T) *following { return &following{t: t, policy: newPolicy()} }

// decide decides one round from each evidence in turn, and returns the last.
func (f *following) decide(steps ...*evidence.Evidence) *space.Round {
	f.t.Helper()
	for _, e := range steps {
		b := newCampaignBudget(f.round)
		b.Forget = true
		b.TiltsByLikeness = f.byLikeness
		f.round = mustDecide(f.t, glyphSpace(), f.policy, f.round, e, b)
	}
	return f.round
}

func repeated(n int, e *evidence.Evidence) []*evidence.Evidence {
	return slices.Repeat([]*evidence.Evidence{e}, n)
}

// glyphView returns a comparison with photographs, from which the samples differ by the gap.
func glyphView(t *testing.T, score scoreFunc, gap float64) *evidence.Evidence {
	e := glyphScores(t, score)
	e.Scores[0].Model = evidence.Likeness
	e.Scores[0].View = "tone"
	e.Scores[0].Gap = gap
	return e
}

func staleScores(t *testing.T) *evidence.Evidence {
	e := glyphScores(t, prefersSharp)
	e.Scores[0].Age = 1
	return e
}

func TestAStepForgetsAQuarterOfTheLogOdds(t *testing.T) {
	for name, c := range map[string]struct {
		byLikeness  bool
		first, next *evidence.Evidence
	}{
		"along scores": {false, glyphScores(t, prefersSharp), glyphScores(t, prefersOwnFont)},
		"along a view": {true, glyphView(t, prefersSharp, 1), glyphView(t, prefersOwnFont, 1)},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFollowing(t)
			f.byLikeness = c.byLikeness
			before := sharpLogOdds(t, f.decide(c.first))

			r := f.decide(c.next)

			checkNear(t, "remaining share of the log odds", sharpLogOdds(t, r)/before, .75, .02)
			checkNoNote(t, r, "fades")
		})
	}
}

func TestStepsStopShrinkingAfterTheFourth(t *testing.T) {
	sharp := glyphScores(t, prefersSharp)
	firstStep := sharpLogOdds(t, newFollowing(t).decide(sharp))
	f := newFollowing(t)
	f.decide(repeated(15, glyphScores(t, prefersOwnFont))...)

	sixteenthStep := sharpLogOdds(t, f.decide(sharp))

	checkNear(t, "sixteenth step / first step", sixteenthStep/firstStep, .5, .02)
}

func TestTheTiltFadesIfTheScoresCallForNoStep(t *testing.T) {
	equal := glyphScores(t, prefersSharp)
	clear(equal.Scores[0].Values)

	for reason, e := range map[string]*evidence.Evidence{
		"no better than chance":                             glyphScores(t, prefersNothing),
		"all sample scores are equal":                       equal,
		"those of m@1 are stale":                            staleScores(t),
		"the recent model versions posted no sample scores": nil,
	} {
		t.Run(reason, func(t *testing.T) {
			f := newFollowing(t)
			before := sharpLogOdds(t, f.decide(glyphScores(t, prefersSharp)))

			r := f.decide(e)

			checkNear(t, "remaining share of the log odds", sharpLogOdds(t, r)/before, .75, .001)
			checkEqual(t, "steps", r.Tilt.Steps, 1)
			checkNote(t, r, "The tilt fades, and loses 25", reason)
			checkNoNote(t, r, "stays as it is")
			checkNoNote(t, r, "missing or all equal")
		})
	}
}

func TestFewScoresWithoutAnEffectFadeTheTiltLess(t *testing.T) {
	f := newFollowing(t)
	before := sharpLogOdds(t, f.decide(glyphScores(t, prefersSharp)))

	r := f.decide(scoredEvidence(t, glyphSpace(), 40, 1, prefersNothing))

	checkNear(t, "remaining share of the log odds", sharpLogOdds(t, r)/before, .95, .001)
}

// A policy with a long window keeps stale scores in the evidence for longer than the tilt takes to fade.
func TestAFadedTiltEndsAndStaleScoresDoNotRestartIt(t *testing.T) {
	f := newFollowing(t)
	f.decide(glyphScores(t, prefersSharp))
	stale := staleScores(t)
	f.decide(repeated(12, stale)...)

	for range 3 {
		r := f.decide(stale)

		checkNotTilted(t, r)
		checkNoNote(t, r, "negligible")
		checkNoNote(t, r, "are used")
	}
}

func TestATiltByLikenessStaysUnlessThePhotographsCallForAStep(t *testing.T) {
	matchingObjects := glyphScores(t, prefersNothing)
	matchingObjects.Scores[0].Model = evidence.LabelledObjects

	for name, e := range map[string]*evidence.Evidence{
		"no photographs":                      nil,
		"no photographs, but a model's score": glyphScores(t, prefersOwnFont),
		"no gap":                              glyphView(t, prefersOwnFont, 0),
		"matching objects":                    matchingObjects,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFollowing(t)
			f.byLikeness = true
			before := f.decide(glyphView(t, prefersSharp, 1))

			r := f.decide(e)

			checkSameTilt(t, r, before)
			checkNoNote(t, r, "fades")
		})
	}
}

func TestTiltStrengthScalesTheStepButNotTheForgetting(t *testing.T) {
	sharp := glyphScores(t, prefersSharp)
	f := newFollowing(t)
	before := sharpLogOdds(t, f.decide(sharp))
	f.policy.TiltStrength = new(0.0)

	r := f.decide(sharp)

	checkNear(t, "remaining share of the log odds", sharpLogOdds(t, r)/before, .75, .001)
}

func TestTheFloorHoldsInATiltThatForgets(t *testing.T) {
	r := newFollowing(t).decide(repeated(12, glyphScores(t, prefersSharp))...)

	checkNear(t, "share of the worst level", drawnShare(t, glyphSpace(), r, "blur", "2"), newPolicy().Floor/3/3, .003)
}

func TestANewBanAppliesToATiltThatFades(t *testing.T) {
	f := newFollowing(t)
	f.decide(glyphScores(t, prefersSharp))
	f.policy.Bans = []space.Override{banOf("blur", "0")}

	r := f.decide(&evidence.Evidence{})

	checkNote(t, r, "The tilt fades")
	checkNear(t, "share of the banned level", drawnShare(t, glyphSpace(), r, "blur", "0"), 1./3, .005)
}
