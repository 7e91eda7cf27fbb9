package decide

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/tests/long"
)

// tenPercent is a canary's share, in micro-units.
const tenPercent = evidence.MicroUnits / 10

func mustDecideArms(
	t testing.TB, arms Arms, s *space.Space, previous *space.Round, e *evidence.Evidence, b space.Budget,
) *space.Round {
	t.Helper()
	r, err := arms.Decide(s, previous, e, b, 1)
	if err != nil {
		t.Fatal(err)
	}
	return &r
}

// slowPolicy returns a policy whose boosts grow at the rate that the trust region allows, and are never damped.
func slowPolicy(version int, trustRegion float64) *Policy {
	p := newPolicy()
	p.Version = version
	p.Shares.TrustRegion = trustRegion
	p.Damping.Samples = 1e9
	return p
}

// boostsByArm holds the share of darkGear in both arms of a round. Without a canary, both arms are the whole round.
type boostsByArm struct{ stable, canary float64 }

// runCanaries decides one round with each of the canaries, where nil means none, and returns their boosts by round
// number. The first round has no evidence, so both arms start at the base. In the others darkGear fails.
func runCanaries(t *testing.T, stable *Policy, canaries ...*Policy) map[int]boostsByArm {
	t.Helper()
	boosts := map[int]boostsByArm{}
	var previous *space.Round
	var e *evidence.Evidence
	for i, canary := range canaries {
		b := newBudget(i+1, 10_000)
		b.Evaluation = space.EvaluationPlan{Target: 10, Mixture: 100}
		r := mustDecideArms(t, Arms{Stable: stable, Canary: canary, Share: tenPercent}, pressSpace(), previous, e, b)
		checkEqual(t, "the round has a canary", r.Canary != nil, canary != nil)

		boosts[b.Number] = boostsByArm{
			stable: componentShare(r.Arm(false), darkGear(t)),
			canary: componentShare(r.Arm(true), darkGear(t)),
		}
		previous = r
		e = darkGearFails()
	}
	return boosts
}

func TestEachArmContinuesFromItsOwnPreviousMixture(t *testing.T) {
	bold := slowPolicy(2, .004)

	boosts := runCanaries(t, slowPolicy(0, .001), bold, bold, bold)

	checkIncreasing(t, "stable arm in rounds 2 and 3", boosts[2].stable, boosts[3].stable)
	checkIncreasing(t, "canary in rounds 2 and 3", boosts[2].canary, boosts[3].canary)
	checkIncreasing(t, "stable arm and canary in round 3", boosts[3].stable, boosts[3].canary)
}

func TestAfterACanaryIsWithdrawnTheRoundContinuesFromTheStableArm(t *testing.T) {
	bold := slowPolicy(2, .004)

	boosts := runCanaries(t, slowPolicy(0, .001), bold, bold, bold, nil)

	checkIncreasing(t, "stable arm in rounds 3 and 4", boosts[3].stable, boosts[4].stable)
	checkEqual(t, "canary arm of a round without a canary", boosts[4].canary, boosts[4].stable)
}

func TestARestartedCanaryStartsFromTheStableArm(t *testing.T) {
	bold := slowPolicy(2, .004)

	boosts := runCanaries(t, slowPolicy(0, .001), bold, bold, bold, nil, bold)

	checkIncreasing(t, "stable arm, restarted canary, and 1.5 times the earlier canary",
		boosts[4].stable, boosts[5].canary, 1.5*boosts[3].canary)
}

func TestACanaryThatReplacesAnotherStartsFromTheStableArm(t *testing.T) {
	bold := slowPolicy(2, .01)
	likeStable := slowPolicy(3, .001)

	boosts := runCanaries(t, slowPolicy(1, .001), bold, bold, bold, likeStable)

	checkNear(t, "canary / stable arm", boosts[4].canary/boosts[4].stable, 1, 1e-6)
}

// Both arms are decided from the same evidence, which has the times if either policy asks for them.
func TestGenerationTimeAffectsOnlyTheArmWhosePolicyAsksForIt(t *testing.T) {
	s := pressSpace()
	slow := darkGear(t)
	b := newBudget(1, 10_000)
	plain := newPolicy()
	plain.Shares.Cap = 1
	timeAware := newPolicy()
	timeAware.Shares.Cap = 1
	timeAware.Value.Time = true
	untimed := darkGearFails()
	untimed.Made = []evidence.Made{{Accepted: 1000}, {Slice: slow, Accepted: 1000}}
	want := mustHaveComponent(t, mustDecide(t, s, plain, nil, untimed, b), slow).Share

	for name, arms := range map[string]Arms{
		"the canary asks":     {Stable: plain, Canary: timeAware, Share: MostCanary},
		"the stable arm asks": {Stable: timeAware, Canary: plain, Share: MostCanary},
	} {
		t.Run(name, func(t *testing.T) {
			e := darkGearFails()
			e.Made = []evidence.Made{{Accepted: 1000, Millis: 1000}, {Slice: slow, Accepted: 1000, Millis: 8000}}

			r := mustDecideArms(t, arms, s, nil, e, b)

			shareUnder := func(p *Policy) uint64 { return mustHaveComponent(t, r.Arm(arms.Canary == p), slow).Share }
			checkEqual(t, "share in the arm that ignores time", shareUnder(plain), want)
			checkIncreasing(t, "shares with and without time", fraction(shareUnder(timeAware)), fraction(want))
			checkEqual(t, "time in the evidence afterwards", e.Made[1].Millis, 8000)
		})
	}
}

func TestACanaryGetsItsShareRoundedDownButAtLeastOneOfTwoSamples(t *testing.T) {
	for _, c := range []struct {
		samples uint64
		share   uint32
		want    uint64
	}{
		{0, MostCanary, 0},
		{1, MostCanary, 0},
		{2, LeastCanary, 1},
		{3, MostCanary, 1},
		{100, tenPercent, 10},
		{999, tenPercent, 99},
		{sample.MaxQuota - 1, MostCanary, (sample.MaxQuota - 1) / 2},
	} {
		if got := canarySamples(c.samples, c.share); got != c.want {
			t.Errorf("canarySamples(%d, %d): got %d, want %d", c.samples, c.share, got, c.want)
		}
	}
}

func TestACanaryShareOutOfBoundsIsRejected(t *testing.T) {
	for _, share := range []uint32{0, LeastCanary - 1, MostCanary + 1, math.MaxUint32} {
		t.Run(fmt.Sprint(share), func(t *testing.T) {
			arms := Arms{Stable: newPolicy(), Canary: newPolicy(), Share: share}

			_, err := arms.Decide(pressSpace(), nil, darkGearFails(), newBudget(1, 100), 1)

			checkErrorContains(t, err, "0.1% to 50%")
		})
	}
}

func TestAnErrorInTheCanaryPolicyNamesTheCanary(t *testing.T) {
	arms := Arms{Stable: newPolicy(), Canary: newPolicy(), Share: MostCanary}
	arms.Canary.Bans = []space.Override{banOf("nothing", "such")}

	_, err := arms.Decide(pressSpace(), nil, darkGearFails(), newBudget(1, 100), 1)

	checkErrorContains(t, err, `the canary: space "press" has no factor "nothing"`)
}

func TestACanaryComponentInARoundWithoutACanaryCannotBeDrawn(t *testing.T) {
	r := mustDecide(t, pressSpace(), newPolicy(), nil, darkGearFails(), newBudget(1, 100))
	r.Components[0].Canary = true

	_, err := space.NewSampler(pressSpace(), r)

	if err == nil {
		t.Error("got a sampler, want an error")
	}
}

// roundWithUniformCanary returns a round whose canary has a base of its own.
func roundWithUniformCanary(t *testing.T) *space.Round {
	arms := Arms{Stable: newPolicy(), Canary: newPolicy(), Share: tenPercent}
	arms.Canary.Floor = 1
	return mustDecideArms(t, arms, protectedPressSpace(.01), nil, darkGearFails(), newBudget(1, 100))
}

func TestARoundWithACanarySurvivesItsEncoding(t *testing.T) {
	r := roundWithUniformCanary(t)

	stored := storedRound(t, r)

	checkSameRound(t, "read back", stored, r)
	if stored.Canary.Base == nil {
		t.Error("the canary has lost its base")
	}
}

func TestTheCanaryArmSeesTheProbesOfTheRoundWithoutStoringThem(t *testing.T) {
	r := roundWithUniformCanary(t)
	r.Memory.Probed = []space.Probed{{Slice: bareHand()}}

	arm := r.Arm(true)

	checkEqual(t, "probed slices of the arm", len(arm.Memory.Probed), 1)
	checkEqual(t, "probed slices stored with the canary", len(r.Canary.Memory.Probed), 0)
}

func TestARoundWithACanaryDiffersFromItsStableArm(t *testing.T) {
	r := roundWithUniformCanary(t)

	differences := r.Differences(r.Arm(false), 100)

	if len(differences) == 0 {
		t.Error("got no differences, want some")
	}
}

// The bounds are those published for method 10 in Newcombe (1998), table II.
func TestTheIntervalThatComparesTwoArmsMatchesPublishedValues(t *testing.T) {
	for _, c := range []struct{ k, n, otherK, otherN, lower, upper float64 }{
		{56, 70, 48, 80, .0524, .3339},
		{9, 10, 3, 10, .1705, .8090},
		{10, 10, 0, 10, .6075, 1},
		{0, 10, 0, 20, -.1611, .2775},
	} {
		t.Run(fmt.Sprintf("%v of %v against %v of %v", c.k, c.n, c.otherK, c.otherN), func(t *testing.T) {
			got := evidence.Contrast(c.k, c.n, c.otherK, c.otherN)
			reversed := evidence.Contrast(c.otherK, c.otherN, c.k, c.n)

			checkEqual(t, "difference", got.Expected, c.k/c.n-c.otherK/c.otherN)
			checkNear(t, "lower bound", got.Lower, c.lower, 5e-5)
			checkNear(t, "upper bound", got.Upper, c.upper, 5e-5)
			checkNear(t, "lower bound, reversed", reversed.Lower, -got.Upper, 1e-15)
			checkNear(t, "upper bound, reversed", reversed.Upper, -got.Lower, 1e-15)
		})
	}
}

func TestAComparisonWithAnArmWithoutRowsAllowsAnyDifference(t *testing.T) {
	got := evidence.Contrast(0, 0, 1, 2)

	checkEqual(t, "lower bound", got.Lower, -1)
	checkEqual(t, "upper bound", got.Upper, 1)
}

// I4, I9: each arm is what its policy decides alone after its own previous arm, so it keeps the invariants by itself.
func TestARoundWithACanaryCombinesWhatEachPolicyDecidesAlone(t *testing.T) {
	long.Large(t)
	t.Parallel()
	seen := caseCounts{}

	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 4, 3)
		drawn := drawArms(t, s)

		var previous *space.Round
		alwaysHadCanary := true
		for number := 1; number <= 3; number++ {
			arms := drawn
			if rapid.IntRange(0, 3).Draw(t, "trial") == 0 {
				arms.Canary = nil
			}
			e := drawRichEvidence(t, s)
			b := drawBudget(t, s, number)
			if drawn.Stable.Coverage.Order+drawn.Canary.Coverage.Order > 0 {
				b.Train = min(b.Train, 1500) // coverage draws every sample of the previous round
			}
			before := canonicalText(previous)

			r, err := arms.Decide(s, previous, e, b, propertySeed)
			if isUndrawable(t, err) {
				return
			}

			checkEqual(t, "previous round after the decision", canonicalText(previous), before)
			again, err := arms.Decide(s, previous, e, b, propertySeed)
			if err != nil {
				t.Fatal(err)
			}
			checkSameRound(t, "I4: decided again", &again, &r)

			if arms.Canary == nil || b.Train < 2 {
				alone := mustDecideWithSeed(t, s, arms.Stable, previous.Arm(false), e, b, propertySeed)
				checkSameRound(t, "a round without a canary", &r, alone)
				checkEqual(t, "the round mentions a canary", strings.Contains(canonicalText(&r), "canary"), false)
			} else {
				countCanaryFeatures(seen, &r)
				references := decideArmsAlone(t, s, arms, previous, e, b, alwaysHadCanary)
				checkArmsMatch(t, s, &r, references)
				checkTotalsOfBothArms(t, &r, e, b, arms.Share)
			}

			if b.Train > 0 {
				previous = &r
				alwaysHadCanary = alwaysHadCanary && r.Canary != nil
			}
		}
	})

	seen.require(t, "canaries", "own bases", "own curricula", "boosts", "coverage")
}

func drawArms(t *rapid.T, s *space.Space) Arms {
	var arms Arms
	arms.Stable = drawPolicy(t)
	arms.Share = drawOneOf[uint32](t, "share", LeastCanary, tenPercent, evidence.MicroUnits/3, MostCanary)
	drawOverrides(t, s, arms.Stable)

	arms.Canary = drawPolicy(t)
	arms.Canary.Version = 2
	drawOverrides(t, s, arms.Canary)
	arms.Canary.Value.Time = rapid.Bool().Draw(t, "timed")

	for _, p := range []*Policy{arms.Stable, arms.Canary} {
		if rapid.IntRange(0, 3).Draw(t, "covers") == 0 {
			p.Coverage = Coverage{Order: 1, Samples: 2, Share: .2}
		}
	}
	return arms
}

func countCanaryFeatures(seen caseCounts, r *space.Round) {
	seen["canaries"]++
	seen.addIf("own bases", r.Canary.Base != nil)
	seen.addIf("own curricula", r.Canary.Curriculum != nil)
	for _, c := range trainingComponents(r) {
		seen.addIf("boosts", c.Canary && len(c.Slice) > 0)
		seen.addIf("coverage", c.Canary && len(c.Slice) == 0 && len(c.Cover) > 0)
	}
}

// referenceArm is the round that the policy of one arm decides alone, with that arm's samples.
type referenceArm struct {
	isCanary bool
	round    *space.Round
	sampler  *space.Sampler
	// weight is the arm's fraction of the training samples.
	weight float64
}

// decideArmsAlone returns the references of the stable arm and of the canary, and checks their invariants.
func decideArmsAlone(
	t rapid.TB, s *space.Space, arms Arms, previous *space.Round, e *evidence.Evidence, b space.Budget,
	alwaysHadCanary bool,
) [2]referenceArm {
	t.Helper()
	decideAlone := func(isCanary bool, p *Policy, own space.Budget) referenceArm {
		before := previous.Arm(isCanary)
		r := mustDecideWithSeed(t, s, p, before, p.evidenceFor(e), own, propertySeed)
		checkEqual(t, "training samples of an arm", r.Quota(sample.Train), own.Train)

		// A canary that started from the stable arm is on its way from another policy's mixture to its own.
		startedFromOwnMixture := !isCanary || alwaysHadCanary
		if startedFromOwnMixture && p.Coverage.Order == 0 {
			checkInvariants(t, s, p, before, r, own)
		} else {
			checkAtMost(t, "divergence of an arm", r.KL, p.Shares.TrustRegion)
		}
		return referenceArm{
			isCanary: isCanary,
			round:    r,
			sampler:  newSampler(t, s, r),
			weight:   float64(own.Train) / float64(b.Train),
		}
	}

	canaryBudget := b
	canaryBudget.Train = max(1, b.Train*uint64(arms.Share)/evidence.MicroUnits)
	canaryBudget.Evaluation = space.EvaluationPlan{}
	stableBudget := b
	stableBudget.Train -= canaryBudget.Train
	return [2]referenceArm{decideAlone(false, arms.Stable, stableBudget), decideAlone(true, arms.Canary, canaryBudget)}
}

// checkArmsMatch compares a round with the references of its arms.
func checkArmsMatch(t rapid.TB, s *space.Space, r *space.Round, references [2]referenceArm) {
	t.Helper()
	stable := references[0]
	canary := references[1]
	checkEqual(t, "divergence of the stable arm", r.KL, stable.round.KL)
	checkEqual(t, "divergence of the canary", r.Canary.KL, canary.round.KL)
	checkEqual(t, "step of the canary", r.Canary.Step, canary.round.Step)
	if !slices.Equal(notesWith(r.Arm(true)), notesWith(canary.round)) {
		t.Errorf("notes of the canary: got %q, want %q", notesWith(r.Arm(true)), notesWith(canary.round))
	}

	// The round's density is the weighted sum of those of its arms.
	sampler := newSampler(t, s, r)
	rounding := float64(len(r.Components)) / space.Whole
	for _, c := range r.Components {
		for _, x := range firstScenarios(t, sampler, c, min(c.Quota, 5)) {
			got := sampler.Density(x.Codes)
			want := stable.weight*stable.sampler.Density(x.Codes) + canary.weight*canary.sampler.Density(x.Codes)
			checkNear(t, "density of the round", got, want, rounding)
			if c.Domain == sample.Train && got <= 0 {
				t.Errorf("training sample %v has no density", x.Codes)
			}
		}
	}

	for _, reference := range references {
		checkComponentsOfArm(t, r, reference)
		checkSamplesOfArm(t, s, r.Arm(reference.isCanary), sampler, reference, rounding)
	}
}

func checkComponentsOfArm(t rapid.TB, r *space.Round, reference referenceArm) {
	t.Helper()
	own := lists.Filter(trainingComponents(r), func(c space.Component) bool { return c.Canary == reference.isCanary })
	for i, got := range own {
		want := reference.round.Components[i]
		sameDistribution := got.Over == want.Over && got.Slice.Equal(want.Slice) && len(got.Cover) == len(want.Cover)
		sameSplit := (got.By == nil) == (want.By == nil)
		if !sameDistribution || !sameSplit || got.Quota != want.Quota || got.Share == 0 {
			t.Fatalf("got component %+v, want one like %+v", got, want)
		}
		wantShare := reference.weight * float64(want.Share)
		checkNear(t, "share in units of 2^-32", float64(got.Share), wantShare, float64(len(r.Components)))
	}
}

// checkSamplesOfArm checks that an arm draws the scenarios of the whole round, with the density of its reference.
func checkSamplesOfArm(
	t rapid.TB, s *space.Space, arm *space.Round, whole *space.Sampler, reference referenceArm, rounding float64,
) {
	t.Helper()
	sampler := newSampler(t, s, arm)
	for _, c := range arm.Components {
		got := firstScenarios(t, sampler, c, 1)[0]
		want := firstScenarios(t, whole, c, 1)[0]
		if !slices.Equal(got.Codes, want.Codes) || !slices.Equal(got.Fractions, want.Fractions) {
			t.Fatalf("the arm draws %v, but the round draws %v", got, want)
		}
		wantDensity := reference.sampler.Density(got.Codes)
		checkNear(t, "density of an arm", sampler.Density(got.Codes), wantDensity, rounding/reference.weight)
	}
}

func checkTotalsOfBothArms(t rapid.TB, r *space.Round, e *evidence.Evidence, b space.Budget, canaryShare uint32) {
	t.Helper()
	checkComponentsAreNumberedInOrder(t, r)
	checkEqual(t, "sum of the training shares", totalShare(trainingComponents(r)), space.Whole)
	checkEqual(t, "training samples", totalQuota(trainingComponents(r)), b.Train)
	checkEqual(t, "distance of the round from itself", r.ShareDistance(r), 0)
	if e.Len() > 0 {
		checkEqual(t, "digest of the evidence", r.Evidence, e.Digest())
	}

	mixture := totalQuota(evaluationComponents(r, space.SourceMixture))
	ofCanary := lists.Filter(r.Components, func(c space.Component) bool { return c.Canary && c.Domain != sample.Train })
	checkEqual(t, "evaluation samples of the mixture", mixture, b.Evaluation.Mixture)
	checkEqual(t, "evaluation samples of the canary", totalQuota(ofCanary), canarySamples(mixture, canaryShare))
	for _, c := range ofCanary {
		checkEqual(t, "source of the canary's evaluation samples", c.Source, space.SourceMixture)
	}
}
