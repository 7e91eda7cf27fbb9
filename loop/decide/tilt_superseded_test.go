package decide

import (
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
	"hone/tests/long"
)

// This file specifies the superseded tilt, which each round fits afresh (Budget.Accumulate is false). A campaign keeps
// the rule of its first round, and stored rounds are replayed with the rule that decided them (I4), so this behaviour
// must not change. tilt_test.go specifies the tilt that new campaigns get.

// decideWithoutAccumulating decides a round of 4,000 samples with the latest revision, but the superseded tilt.
func decideWithoutAccumulating(
	t testing.TB, s *space.Space, p *Policy, previous *space.Round, e *evidence.Evidence, quotaBy string,
) *space.Round {
	t.Helper()
	b := newBudget(2, 4000)
	b.QuotaBy = quotaBy
	b.Revision = space.LatestRevision
	return mustDecide(t, s, p, previous, e, b)
}

func TestTheSupersededTiltFollowsTheScoresWithinEachClass(t *testing.T) {
	for name, quotaBy := range withAndWithoutQuotaBy("class") {
		t.Run(name, func(t *testing.T) {
			s := glyphSpace()

			r := decideWithoutAccumulating(t, s, newPolicy(), nil, glyphScores(t, prefersOwnFontAndSharp), quotaBy)

			if mustBeTilted(t, r).By == nil || r.Evidence.IsZero() {
				t.Fatalf("the round lacks strata or the digest of its evidence: %s", r.Canonical())
			}
			// The lower bounds of the worst levels are the floor, less an allowance for sampling error.
			share := func(names ...string) float64 { return drawnShare(t, s, r, names...) }
			checkBetween(t, "a class", share("class", "2"), .245, .255)
			checkBetween(t, "a class in its own font", share("class", "2", "font", "2"), .15, .21)
			checkBetween(t, "a class in another font", share("class", "2", "font", "1"), .25*.2/8*.7, .02)
			checkBetween(t, "the best level of blur", share("blur", "0"), .55, .87)
			checkBetween(t, "the worst level of blur", share("blur", "2"), .2/3*.95, .15)
			checkBetween(t, "a level without an effect", share("idle", "3"), .15, .25)
		})
	}
}

func TestTheSupersededTiltDependsOnNeitherTheScaleOfScoresNorTheTrustRegion(t *testing.T) {
	s := glyphSpace()
	p := newPolicy()
	e := glyphScores(t, prefersOwnFontAndSharp)
	plain := decideWithoutAccumulating(t, s, p, nil, e, "class")
	stretchScores(e)
	p.Shares.TrustRegion = 1e-3
	untilted := decideWithoutAccumulating(t, s, p, nil, nil, "class")

	r := decideWithoutAccumulating(t, s, p, untilted, e, "class")

	ownFont := []string{"class", "2", "font", "2"}
	checkEqual(t, "a class in its own font", drawnShare(t, s, r, ownFont...), drawnShare(t, s, plain, ownFont...))
}

// Noise passes the permutation test in 1 round of 100.
func TestTheSupersededTiltRarelyFollowsNoise(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	s := glyphSpace()

	tilted := 0
	for seed := range uint64(200) {
		r := decideWithoutAccumulating(t, s, newPolicy(), nil, scoredEvidence(t, s, 400, seed, prefersNothing), "class")
		if r.Tilt != nil {
			tilted++
		} else if seed == 0 {
			checkNote(t, r, "permutation test")
		}
	}

	checkAtMost(t, "tilted rounds of 200", float64(tilted), 6)
}

func TestTheSupersededTiltSaysWhyItIgnoresScores(t *testing.T) {
	type scores = evidence.SampleScores
	for reason, change := range map[string]func(*Policy, *scores){
		"all sample scores are equal":            func(_ *Policy, s *scores) { clear(s.Values) },
		"strategy uniform ignores sample scores": func(p *Policy, _ *scores) { p.Strategy = StrategyUniform },
		"floor is 1":                             func(p *Policy, _ *scores) { p.Floor = 1 },
	} {
		t.Run(reason, func(t *testing.T) {
			p := newPolicy()
			e := glyphScores(t, prefersOwnFontAndSharp)
			change(p, &e.Scores[0])

			r := decideWithoutAccumulating(t, glyphSpace(), p, nil, e, "class")

			checkNotTilted(t, r)
			checkNote(t, r, reason)
		})
	}
}

func TestTheSupersededTiltFollowsDoubtfulScoresWithANote(t *testing.T) {
	for note, change := range doubtfulScores() {
		t.Run(note, func(t *testing.T) {
			e := glyphScores(t, prefersOwnFontAndSharp)
			change(&e.Scores[0])

			r := decideWithoutAccumulating(t, glyphSpace(), newPolicy(), nil, e, "class")

			mustBeTilted(t, r)
			checkNote(t, r, note)
		})
	}
}

// decideAfterSupersededTilt decides the round after a tilted one, during which the model's failures on 1,000 real
// examples went from 300 to the given number.
func decideAfterSupersededTilt(t *testing.T, failures int64) *space.Round {
	t.Helper()
	e := glyphScores(t, prefersOwnFontAndSharp)
	previous := decideWithoutAccumulating(t, glyphSpace(), newPolicy(), nil, e, "class")
	e = withRealFailures(e, 300, failures)
	return decideWithoutAccumulating(t, glyphSpace(), newPolicy(), previous, e, "class")
}

func TestTheSupersededTiltStopsAfterWorseRealOutcomes(t *testing.T) {
	r := decideAfterSupersededTilt(t, 400)

	checkNotTilted(t, r)
	checkNote(t, r, "The scores may be harmful")
}

func TestTheSupersededTiltWarnsAfterUnchangedRealOutcomes(t *testing.T) {
	r := decideAfterSupersededTilt(t, 310)

	mustBeTilted(t, r)
	checkNote(t, r, "did not help on real examples")
}

func TestTheSupersededTiltDoesNotWarnAfterBetterRealOutcomes(t *testing.T) {
	r := decideAfterSupersededTilt(t, 200)

	mustBeTilted(t, r)
	checkNoNote(t, r, "check_scores")
}

func TestTheSupersededTiltObeysBansAndProtectedSlices(t *testing.T) {
	s := glyphSpace()
	s.Protected = []space.Protected{{Slice: looptest.Slice(t, s, "blur", "2"), Share: .3}}
	p := newPolicy()
	p.Bans = []space.Override{banOf("class", "2", "font", "2")}

	r := decideWithoutAccumulating(t, s, p, nil, scoredEvidence(t, s, 2000, 1, prefersOwnFontAndSharp), "class")

	checkAtMost(t, "the banned slice", drawnShare(t, s, r, "class", "2", "font", "2"), .033)
	checkAtLeast(t, "another class in its own font", drawnShare(t, s, r, "class", "1", "font", "1"), .15)
	checkAtLeast(t, "the protected slice", drawnShare(t, s, r, "blur", "2"), .295)
}

// Such a factor must neither hide the effects of the others, nor be tilted by its noise.
func TestTheSupersededTiltToleratesAFactorWithMoreLevelsThanScores(t *testing.T) {
	t.Parallel()
	s := looptest.UniformSpace("class", 4, "font", 8, "blur", 3, "asset", space.MaxLevels)
	e := scoredEvidence(t, s, 3000, 1, prefersOwnFontAndSharp)

	r := decideWithoutAccumulating(t, s, newPolicy(), nil, e, "class")

	checkAtLeast(t, "a class in its own font", drawnShare(t, s, r, "class", "2", "font", "2"), .15)
	checkAtMost(t, "bytes of the round", float64(len(r.Canonical())), 1<<20)
	for _, level := range r.Tilt.Levels(s, r.Base) {
		if level.Factor == s.Factor("asset") && level.To > 3*level.From {
			t.Fatalf("the tilt more than triples the share of an asset: %+v", level)
		}
	}
}

func TestTheSupersededTiltKeepsTheBlocksOfAStickyFactor(t *testing.T) {
	const block = 8
	s := glyphSpace()
	s.Factors[blurFactor].Sticky = block
	e := scoredEvidence(t, s, 4000, 1, func(codes []space.Code) float64 {
		blurByClass := float64((codes[classFactor]+codes[blurFactor])%3) / 2
		return prefersOwnFontAndSharp(codes) + blurByClass
	})

	r := decideWithoutAccumulating(t, s, newPolicy(), nil, e, "")

	if mustBeTilted(t, r).By == nil {
		t.Fatalf("the tilt has no strata: %+v", r.Tilt)
	}
	scenarios := firstScenarios(t, newSampler(t, s, r), r.Components[0], 400)
	for i, x := range scenarios {
		first := scenarios[i/block*block]
		if x.Codes[blurFactor] != first.Codes[blurFactor] {
			t.Fatalf("sample %d has another level of blur than the first of its block", i)
		}
	}
}
