package decide

import (
	"math"
	"reflect"
	"slices"
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// This file specifies the tilt: each round keeps the previous round's odds,
// and moves them a step towards the levels whose samples scored high. The tests of package tilting add numeric factors,
// views, labels and failing regions.
//
// Without a tilt, glyphSpace gives each class 1/4 of the samples, each font 1/8 and each level of blur 1/3.

// newCampaignBudget returns the budget of the round after previous, in a new campaign with quotas by class.
func newCampaignBudget(previous *space.Round) space.Budget {
	b := newBudget(1, 4000)
	if previous != nil {
		b.Number = previous.Number + 1
	}
	b.QuotaBy = "class"
	return b
}

// decideSteps decides one round from each evidence in turn, in glyphSpace with the default policy. It returns the last.
func decideSteps(t *testing.T, previous *space.Round, steps ...*evidence.Evidence) *space.Round {
	t.Helper()
	for _, e := range steps {
		previous = mustDecide(t, glyphSpace(), newPolicy(), previous, e, newCampaignBudget(previous))
	}
	return previous
}

// oddsOf returns a factor's odds in a class, or nil if the round does not tilt the factor.
func oddsOf(t *testing.T, r *space.Round, factor, class int) []float64 {
	t.Helper()
	for _, f := range mustBeTilted(t, r).Factors {
		if f.Factor == factor {
			return f.Odds[min(class, len(f.Odds)-1)] // one row may serve all classes
		}
	}
	return nil
}

// sharpLogOdds returns the log odds of the sharpest level of blur against the most blurred, in class 0.
func sharpLogOdds(t *testing.T, r *space.Round) float64 {
	t.Helper()
	odds := oddsOf(t, r, blurFactor, 0)
	if odds == nil {
		t.Fatalf("round %d does not tilt blur: %+v", r.Number, r.Tilt)
	}
	return math.Log(odds[0] / odds[2])
}

func checkSameTilt(t *testing.T, got, want *space.Round) {
	t.Helper()
	if !reflect.DeepEqual(mustBeTilted(t, got), mustBeTilted(t, want)) {
		t.Errorf("got tilt %+v, want %+v", got.Tilt, want.Tilt)
	}
}

// The first step.

func TestTheTiltFavoursLevelsWhoseSamplesScoreHigh(t *testing.T) {
	r := decideSteps(t, nil, glyphScores(t, prefersSharp))

	checkBetween(t, "share of the best level", drawnShare(t, glyphSpace(), r, "blur", "0"), .6, .8)
	checkBetween(t, "share of the worst level", drawnShare(t, glyphSpace(), r, "blur", "2"), .04, .12)
}

func TestEachClassGetsItsOwnTiltAndKeepsItsShare(t *testing.T) {
	for name, quotaBy := range withAndWithoutQuotaBy("class") {
		t.Run(name, func(t *testing.T) {
			s := glyphSpace()
			b := newCampaignBudget(nil)
			b.QuotaBy = quotaBy

			r := mustDecide(t, s, newPolicy(), nil, glyphScores(t, prefersOwnFontAndSharp), b)

			checkNear(t, "share of class 2", drawnShare(t, s, r, "class", "2"), .25, .005)
			checkAtLeast(t, "class 2 in its own font", drawnShare(t, s, r, "class", "2", "font", "2"), .15)
			checkAtMost(t, "class 2 in the font of class 1", drawnShare(t, s, r, "class", "2", "font", "1"), .02)
		})
	}
}

func TestAFactorWithoutAnEffectOnTheScoresIsNotTilted(t *testing.T) {
	r := decideSteps(t, nil, glyphScores(t, prefersOwnFontAndSharp))

	if odds := oddsOf(t, r, idleFactor, 0); odds != nil {
		t.Errorf("got odds %v, want none", odds)
	}
}

func TestTheTiltDependsOnlyOnTheRanksOfTheScores(t *testing.T) {
	plain := glyphScores(t, prefersOwnFontAndSharp)
	stretched := glyphScores(t, prefersOwnFontAndSharp)
	stretchScores(stretched)

	checkSameTilt(t, decideSteps(t, nil, stretched), decideSteps(t, nil, plain))
}

func TestTheTrustRegionDoesNotLimitTheTilt(t *testing.T) {
	e := glyphScores(t, prefersSharp)
	cautious := newPolicy()
	cautious.Shares.TrustRegion = 1e-3
	untilted := mustDecide(t, glyphSpace(), cautious, nil, nil, newCampaignBudget(nil))

	r := mustDecide(t, glyphSpace(), cautious, untilted, e, newCampaignBudget(untilted))

	checkSameTilt(t, r, decideSteps(t, nil, e))
	checkAtLeast(t, "share of the best level", drawnShare(t, glyphSpace(), r, "blur", "0"), .6)
}

// Later steps.

func TestEachRoundAddsAStepToThePreviousTilt(t *testing.T) {
	e := glyphScores(t, prefersSharp)

	first := decideSteps(t, nil, e)
	second := decideSteps(t, first, e)
	third := decideSteps(t, second, e)

	checkIncreasing(t, "log odds by round", 0, sharpLogOdds(t, first), sharpLogOdds(t, second), sharpLogOdds(t, third))
	checkEqual(t, "steps", third.Tilt.Steps, 3)
}

// Once the samples match the real examples in one factor, the scores no longer depend on that factor.
func TestAFactorKeepsItsOddsWhenTheScoresNoLongerDependOnIt(t *testing.T) {
	first := decideSteps(t, nil, glyphScores(t, prefersSharp))

	second := decideSteps(t, first, glyphScores(t, prefersOwnFont))

	checkNear(t, "log odds of blur", sharpLogOdds(t, second), sharpLogOdds(t, first), .05)
	checkAtLeast(t, "class 2 in its own font", drawnShare(t, glyphSpace(), second, "class", "2", "font", "2"), .1)
}

func TestStepsShrinkWithTheSquareRootOfTheirNumber(t *testing.T) {
	sharp := glyphScores(t, prefersSharp)
	unrelated := glyphScores(t, prefersOwnFont)

	asFirstStep := decideSteps(t, nil, sharp)
	asFourthStep := decideSteps(t, nil, unrelated, unrelated, unrelated, sharp)

	checkNear(t, "fourth step / first step", sharpLogOdds(t, asFourthStep)/sharpLogOdds(t, asFirstStep), .5, .02)
}

func TestOppositeScoresMoveTheTiltBack(t *testing.T) {
	first := decideSteps(t, nil, glyphScores(t, prefersSharp))
	prefersBlurred := func(codes []space.Code) float64 { return -prefersSharp(codes) }

	second := decideSteps(t, first, glyphScores(t, prefersBlurred))

	checkNear(t, "log odds of blur", sharpLogOdds(t, second), 0, sharpLogOdds(t, first)/2)
}

// The three factors that may be tilted share the policy's floor, and each spreads its part over its levels.
func TestTheFloorKeepsTheWorstLevelAfterManySteps(t *testing.T) {
	steps := slices.Repeat([]*evidence.Evidence{glyphScores(t, prefersSharp)}, 6)

	r := decideSteps(t, nil, steps...)

	checkNear(t, "share of the worst level", drawnShare(t, glyphSpace(), r, "blur", "2"), newPolicy().Floor/3/3, .003)
}

func TestTheTiltStaysInARoundWithoutScores(t *testing.T) {
	first := decideSteps(t, nil, glyphScores(t, prefersSharp))

	second := decideSteps(t, first, &evidence.Evidence{})

	checkSameTilt(t, second, first)
}

func TestTheTiltStaysIfTheScoresCallForNoStep(t *testing.T) {
	equal := glyphScores(t, prefersSharp)
	clear(equal.Scores[0].Values)
	stale := glyphScores(t, prefersSharp)
	stale.Scores[0].Age = 1

	for name, c := range map[string]struct {
		scores *evidence.Evidence
		reason string
	}{
		"noise":        {glyphScores(t, prefersNothing), "no better than chance"},
		"equal scores": {equal, "all sample scores are equal"},
		"stale scores": {stale, "those of m@1 are stale"},
	} {
		t.Run(name, func(t *testing.T) {
			first := decideSteps(t, nil, glyphScores(t, prefersSharp))

			second := decideSteps(t, first, c.scores)

			checkSameTilt(t, second, first)
			checkNote(t, second, "The tilt stays as it is", c.reason)
		})
	}
}

func TestTheTiltStartsAgainIfQuotaByNamesAnotherFactor(t *testing.T) {
	e := glyphScores(t, prefersSharp)
	previous := decideSteps(t, nil, e, e)
	b := newCampaignBudget(previous)
	b.QuotaBy = "idle"

	r := mustDecide(t, glyphSpace(), newPolicy(), previous, e, b)

	checkEqual(t, "steps", mustBeTilted(t, r).Steps, 1)
	checkEqual(t, "stratifying factor", *r.Tilt.By, idleFactor)
}

func TestTheTiltIsDroppedIfItNoLongerFitsTheSpace(t *testing.T) {
	previous := decideSteps(t, nil, glyphScores(t, prefersSharp))
	moreBlur := looptest.UniformSpace("class", 4, "font", 8, "blur", 4, "idle", 5)

	r := mustDecide(t, moreBlur, newPolicy(), previous, nil, newCampaignBudget(previous))

	checkNotTilted(t, r)
}

// Scores that harm the model.

func TestWorseRealOutcomesDropATiltOfOneStep(t *testing.T) {
	previous := decideSteps(t, nil, glyphScores(t, prefersSharp))

	r := decideSteps(t, previous, withRealFailures(glyphScores(t, prefersSharp), 300, 400))

	checkNotTilted(t, r)
	checkNote(t, r, "Nothing is tilted", "The scores may be harmful")
}

// One bad training must not discard what several steps have found.
func TestWorseRealOutcomesHalveATiltOfSeveralSteps(t *testing.T) {
	e := glyphScores(t, prefersSharp)
	previous := decideSteps(t, nil, e, e)
	before := sharpLogOdds(t, previous)

	r := decideSteps(t, previous, withRealFailures(e, 300, 400))

	checkNear(t, "log odds of blur", sharpLogOdds(t, r), before/2, .01)
	checkNote(t, r, "The tilt is halved", "The scores may be harmful")
}

func TestUnchangedRealOutcomesCauseOnlyAWarning(t *testing.T) {
	previous := decideSteps(t, nil, glyphScores(t, prefersSharp))

	r := decideSteps(t, previous, withRealFailures(glyphScores(t, prefersSharp), 300, 310))

	checkEqual(t, "steps", mustBeTilted(t, r).Steps, 2)
	checkNote(t, r, "did not help on real examples")
}

func TestBetterRealOutcomesCauseNoWarning(t *testing.T) {
	previous := decideSteps(t, nil, glyphScores(t, prefersSharp))

	r := decideSteps(t, previous, withRealFailures(glyphScores(t, prefersSharp), 300, 200))

	checkEqual(t, "steps", mustBeTilted(t, r).Steps, 2)
	checkNoNote(t, r, "check_scores")
}

// Bans, protected slices and constraints.

func TestTheTiltDoesNotRaiseABannedSlice(t *testing.T) {
	s := glyphSpace()
	p := newPolicy()
	p.Bans = []space.Override{banOf("class", "2", "font", "2")}

	r := mustDecide(t, s, p, nil, glyphScores(t, prefersOwnFont), newCampaignBudget(nil))

	checkAtMost(t, "share of the banned slice", drawnShare(t, s, r, "class", "2", "font", "2"), 1./32+.002)
	checkAtLeast(t, "class 1 in its own font", drawnShare(t, s, r, "class", "1", "font", "1"), .15)
}

func TestANewBanUndoesEarlierStepsTowardsItsSlice(t *testing.T) {
	previous := decideSteps(t, nil, glyphScores(t, prefersSharp))
	p := newPolicy()
	p.Bans = []space.Override{banOf("blur", "0")}

	r := mustDecide(t, glyphSpace(), p, previous, nil, newCampaignBudget(previous))

	mustBeTilted(t, r)
	checkNear(t, "share of the banned level", drawnShare(t, glyphSpace(), r, "blur", "0"), 1./3, .005)
}

// I4: the previous round is stored, and later decisions are replayed from it.
func TestChangingAnInheritedTiltLeavesThePreviousRoundUnchanged(t *testing.T) {
	previous := decideSteps(t, nil, glyphScores(t, prefersSharp))
	before := string(previous.Canonical())
	p := newPolicy()
	p.Bans = []space.Override{banOf("blur", "0")}

	mustDecide(t, glyphSpace(), p, previous, nil, newCampaignBudget(previous))

	checkEqual(t, "previous round", string(previous.Canonical()), before)
}

// I9.
func TestAProtectedSliceKeepsItsShareAlthoughItScoresLow(t *testing.T) {
	s := glyphSpace()
	s.Protected = []space.Protected{{Slice: looptest.Slice(t, s, "blur", "2"), Share: .3}}

	r := mustDecide(t, s, newPolicy(), nil, glyphScores(t, prefersSharp), newCampaignBudget(nil))

	mustBeTilted(t, r)
	checkBetween(t, "share of the protected slice", drawnShare(t, s, r, "blur", "2"), .3, .35)
}

// The pinned slice needs the level that the scores lower, so each step makes more of its draws violate the constraint.
func TestTheTiltStopsBeforeAPinnedSliceBecomesUndrawable(t *testing.T) {
	s := glyphSpace()
	s.Constraints = []space.Constraint{implies(levelSet(idleFactor, 0), levelSet(blurFactor, 2))}
	p := newPolicy()
	p.Floor = 0
	p.Pins = []space.Override{pinOf(.1, "idle", "0")}
	e := glyphScores(t, prefersSharp)
	var previous *space.Round
	for range 5 {
		previous = mustDecide(t, s, p, previous, e, newCampaignBudget(previous))
	}

	r := mustDecide(t, s, p, previous, e, newCampaignBudget(previous))

	checkSameTilt(t, r, previous)
	checkNote(t, r, "The tilt does not follow the scores", "idle=0")
}

// Notes.

func TestARoundSaysWhyItsScoresCauseNoTilt(t *testing.T) {
	type scores = evidence.SampleScores
	noise := glyphScores(t, prefersNothing).Scores[0]
	for reason, change := range map[string]func(*Policy, *scores){
		"all sample scores are equal":            func(_ *Policy, s *scores) { clear(s.Values) },
		"no better than chance":                  func(_ *Policy, s *scores) { *s = noise },
		"floor is 1":                             func(p *Policy, _ *scores) { p.Floor = 1 },
		"strategy uniform ignores sample scores": func(p *Policy, _ *scores) { p.Strategy = StrategyUniform },
		"objective tail ignores sample scores":   func(p *Policy, _ *scores) { p.Objective = "tail" },
	} {
		t.Run(reason, func(t *testing.T) {
			p := newPolicy()
			e := glyphScores(t, prefersSharp)
			change(p, &e.Scores[0])

			r := mustDecide(t, glyphSpace(), p, nil, e, newCampaignBudget(nil))

			checkNotTilted(t, r)
			checkNote(t, r, "Nothing is tilted", reason)
		})
	}
}

func TestNothingIsTiltedIfTheOnlyFactorWithAnEffectMayNotBe(t *testing.T) {
	s := glyphSpace()
	s.Factors[blurFactor].Tilt = new(false)

	r := mustDecide(t, s, newPolicy(), nil, glyphScores(t, prefersSharp), newCampaignBudget(nil))

	checkNotTilted(t, r)
	checkNote(t, r, "the factors that may be tilted have negligible effects")
}

func TestDoubtfulScoresTiltARoundWithANote(t *testing.T) {
	for note, change := range doubtfulScores() {
		t.Run(note, func(t *testing.T) {
			e := glyphScores(t, prefersSharp)
			change(&e.Scores[0])

			r := decideSteps(t, nil, e)

			mustBeTilted(t, r)
			checkNote(t, r, note)
		})
	}
}

// A campaign that an early release began has a tilt that was fitted afresh in each round. It counts no steps, its odds
// are not scaled to a maximum of 1, and its strata may be the bins of a numeric factor.
func TestARefittedTiltIsTheStartOfTheAccumulatingOne(t *testing.T) {
	for name, kind := range map[string]space.Kind{"classes": space.Categorical, "bins": space.Numeric} {
		t.Run(name, func(t *testing.T) {
			s := glyphSpace()
			s.Factors[classFactor].Kind = kind
			for l := range s.Factors[classFactor].Levels {
				if level := &s.Factors[classFactor].Levels[l]; kind == space.Numeric {
					level.Low = float64(l)
					level.High = float64(l + 1)
				}
			}
			decideAfter := func(previous *space.Round, e *evidence.Evidence) *space.Round {
				return mustDecide(t, s, newPolicy(), previous, e, newBudget(previous.Number+1, 4000))
			}
			refitted := mustDecide(t, s, newPolicy(), nil, nil, newBudget(1, 4000))
			refitted.Memory.Tilted = true
			refitted.Tilt = &space.Tilt{By: new(classFactor), Floor: newPolicy().Floor, Factors: []space.TiltedFactor{
				{Factor: fontFactor, Odds: [][]float64{{7.3891, 1, 1, 1, 1, 1, 1, .1353}}},
			}}

			kept := decideAfter(refitted, nil)
			stepped := decideAfter(kept, scoredEvidence(t, s, 2000, 1, prefersSharp))

			checkSameTilt(t, kept, refitted)
			checkEqual(t, "steps", mustBeTilted(t, stepped).Steps, 1)
			checkAtLeast(t, "the font that the refitted tilt favours", drawnShare(t, s, stepped, "font", "0"), .35)
			checkAtLeast(t, "the blur that the new scores favour", drawnShare(t, s, stepped, "blur", "0"), .55)
			checkBetween(t, "a stratum", drawnShare(t, s, stepped, "class", "2"), .24, .26)
		})
	}
}
