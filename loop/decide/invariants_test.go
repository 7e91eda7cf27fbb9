package decide

import (
	"encoding/json"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/tests/long"
)

// This file checks the rules that every round obeys (I4, I9, C6) on random spaces, policies, evidence and chains of
// rounds. checkInvariants lists those of I9 and C6.

// I4, I9: the campaigns have pins, bans, protected slices and coverage in any combination.
func TestEveryRoundIsReproducibleAndKeepsTheInvariants(t *testing.T) {
	t.Parallel()
	seen := caseCounts{}

	rapid.Check(t, func(t *rapid.T) { checkRandomCampaign(t, seen, false /* withScores */) })

	seen.require(t, "rounds", "boosts", "protected slices", "pins", "coverage")
}

// I4, I9.
func TestRoundsWithATiltOrAReplayAreReproducibleAndKeepTheInvariants(t *testing.T) {
	long.Large(t)
	t.Parallel()
	seen := caseCounts{}

	rapid.Check(t, func(t *rapid.T) { checkRandomCampaign(t, seen, true /* withScores */) })

	seen.require(t, "rounds", "boosts", "protected slices", "pins", "coverage", "tilts", "replays")
}

// I4, I9.
func TestEveryStrategyIsReproducibleAndKeepsTheInvariants(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	for _, strategy := range Strategies() {
		t.Run(strategy, rapid.MakeCheck(func(t *rapid.T) {
			s := looptest.DrawValid(t, 4, 4)
			p := drawPolicy(t)
			p.Strategy = strategy

			var previous *space.Round
			for number := 1; number <= 3; number++ {
				e := drawWeightedEvidence(t, s)
				b := drawBudget(t, s, number)

				r, err := Decide(s, p, previous, e, b, propertySeed)
				if isUndrawable(t, err) {
					return
				}

				checkInvariants(t, s, p, previous, &r, b)
				checkSameRound(t, "I4: decided again", mustDecideWithSeed(t, s, p, previous, e, b, propertySeed), &r)
				if b.Train > 0 {
					previous = &r
				}
			}
		}))
	}
}

// drawWeightedEvidence draws evidence with groups, probes, and importance weights from the least to the greatest.
func drawWeightedEvidence(t *rapid.T, s *space.Space) *evidence.Evidence {
	const one = evidence.MicroUnits
	e := drawEvidence(t, s, 200)
	for i := range e.Len() {
		e.Weight[i] = drawOneOf[int64](t, "weight", one, 1, 7*one, evidence.MaxLineWeight)
		e.Group[i] = drawOneOf[uint32](t, "group", 0, 1, 2)
		if rapid.IntRange(0, 9).Draw(t, "probe") == 0 {
			e.Source[i] = space.SourceProbe
		}
	}
	e.Sort()
	return e
}

// caseCounts counts the kinds of cases that a property has seen, so that it cannot pass without reaching them.
type caseCounts map[string]int

func (c caseCounts) addIf(kind string, occurred bool) {
	if occurred {
		c[kind]++
	}
}

func (c caseCounts) require(t *testing.T, kinds ...string) {
	t.Helper()
	for _, kind := range kinds {
		if c[kind] == 0 && !testing.Short() {
			t.Errorf("no random case had %s: %v", kind, c)
		}
	}
}

// checkRandomCampaign checks four rounds of a random campaign. withScores selects strategy hone with sample scores and
// real examples, so that rounds have either kind of tilt and replay failures.
func checkRandomCampaign(t *rapid.T, seen caseCounts, withScores bool) {
	s := looptest.DrawValid(t, 5, 4)
	drawRisks(t, s)
	drawProtectedSlices(t, s)

	p := drawPolicy(t)
	p.Coverage.Order = drawOneOf(t, "coverage", 0, 0, 1, 2)
	p.Coverage.Share = drawOneOf(t, "coverage share", .05, .5)
	if withScores {
		p.Strategy = StrategyHone
	}
	drawOverrides(t, s, p)
	seen["pins"] += len(p.Pins)

	var previous *space.Round
	for number := 1; number <= 4; number++ {
		e := drawRichEvidence(t, s)
		b := drawBudget(t, s, number)
		if withScores {
			makeMostLinesReal(e)
			drawScores(t, s, e)
		}
		if p.Coverage.Order > 0 {
			b.Train = min(b.Train, 3000) // coverage draws every sample of the previous round
		}
		before := canonicalText(previous)

		r, err := Decide(s, p, previous, e, b, propertySeed)
		if isUndrawable(t, err) {
			return
		}

		countFeatures(seen, &r)
		checkEqual(t, "previous round after the decision", canonicalText(previous), before)
		checkInvariants(t, s, p, previous, &r, b)
		if r.Tilt != nil {
			checkDensity(t, s, &r)
		}

		replayed := mustDecideWithSeed(t, s, p, previous, storedEvidence(t, e), b, propertySeed)
		checkSameRound(t, "I4: decided again from the stored evidence", replayed, &r)
		stored := storedRound(t, &r)
		checkSameRound(t, "I4: read back", stored, &r)
		if b.Train > 0 {
			previous = stored
		}
	}
}

func makeMostLinesReal(e *evidence.Evidence) {
	origins := []evidence.Origin{evidence.Real, evidence.Real, evidence.Synthetic}
	for i := range e.Origin {
		e.Origin[i] = origins[i%3]
	}
	e.Sort()
}

func countFeatures(seen caseCounts, r *space.Round) {
	seen["rounds"]++
	seen["boosts"] += len(sliceComponents(r))
	seen["coverage"] += len(coverageComponents(r))
	seen.addIf("tilts", r.Tilt != nil)
	for _, c := range r.Components {
		seen.addIf("protected slices", c.Reason != nil && c.Reason.Protected > 0)
		seen.addIf("replays", c.Replay)
	}
}

// canonicalText returns a round's canonical bytes, or "" for nil.
func canonicalText(r *space.Round) string {
	if r == nil {
		return ""
	}
	return string(r.Canonical())
}

// storedRound encodes and decodes a round.
func storedRound(t rapid.TB, r *space.Round) *space.Round {
	t.Helper()
	var stored space.Round
	if err := json.Unmarshal(r.Canonical(), &stored); err != nil {
		t.Fatalf("%v: %s", err, r.Canonical())
	}
	return &stored
}

// storedEvidence encodes and decodes evidence.
func storedEvidence(t rapid.TB, e *evidence.Evidence) *evidence.Evidence {
	t.Helper()
	stored, err := evidence.DecodeEvidence(e.Encode())
	if err != nil {
		t.Fatal(err)
	}
	return &stored
}

// checkInvariants checks the rules about the shares and quotas of a round without a canary (I9, C6).
func checkInvariants(t rapid.TB, s *space.Space, p *Policy, previous, r *space.Round, b space.Budget) {
	t.Helper()
	checkFinite(t, r)
	checkComponentsAreNumberedInOrder(t, r)
	checkComponentsAreWellFormed(t, s, r)
	checkQuotasMatchTheBudget(t, r, b)
	if b.Train == 0 {
		return
	}

	rounding := float64(len(r.Components)) / space.Whole // one unit of 2^-32 for each component
	checkEqual(t, "sum of the training shares", totalShare(trainingComponents(r)), space.Whole)
	checkBetween(t, "effective size of a sample", r.Effective, 0, 1)
	checkOverrides(t, s, p, r)
	checkMinimumShareOfTheBase(t, s, p, previous, r, rounding)
	checkLimitsOfBoosts(t, s, p, previous, r, rounding)
	checkProtectedSlicesAndPinnedFactors(t, s, r, rounding)
	checkDampingMemory(t, p, r)
	checkTrustRegion(t, s, p, previous, r)
	if b.QuotaBy != "" {
		checkComponentsAreSplit(t, r, s.Factor(b.QuotaBy))
	}
}

// checkComponentsAreNumberedInOrder checks that the components of each domain are numbered from 0.
func checkComponentsAreNumberedInOrder(t rapid.TB, r *space.Round) {
	t.Helper()
	next := map[sample.Domain]int{}
	for _, c := range r.Components {
		if c.Number != next[c.Domain] {
			t.Fatalf("got component number %d, want %d: %s", c.Number, next[c.Domain], r.Canonical())
		}
		next[c.Domain]++
	}
}

func checkComponentsAreWellFormed(t rapid.TB, s *space.Space, r *space.Round) {
	t.Helper()
	sources := []space.Source{space.SourceTarget, space.SourceMixture, space.SourcePinned, space.SourceProbe}
	for i, c := range r.Components {
		if i > 0 && c.Domain < r.Components[i-1].Domain {
			t.Fatalf("the components are not ordered by domain: %s", r.Canonical())
		}
		if c.Share == 0 || c.Share > space.Whole {
			t.Fatalf("component %d: got share %d, want 1 to 2^32", i, c.Share)
		}
		if c.Domain != sample.Train && !slices.Contains(sources, c.Source) {
			t.Fatalf("evaluation component %d has no source", i)
		}
	}

	for _, c := range sliceComponents(r) {
		if c.Reason == nil || c.Reason.Sentence == "" {
			t.Fatalf("the component of %s has no reason", s.Describe(c.Slice))
		}
	}
	for _, c := range evaluationComponents(r, space.SourceProbe) {
		if len(c.Slice) == 0 || c.Quota == 0 {
			t.Fatalf("a probe lacks a slice or samples: %+v", c)
		}
	}
}

// checkQuotasMatchTheBudget allows unused probe samples to go to the target.
func checkQuotasMatchTheBudget(t rapid.TB, r *space.Round, b space.Budget) {
	t.Helper()
	quota := func(source space.Source) uint64 { return totalQuota(evaluationComponents(r, source)) }
	plan := b.Evaluation
	checkEqual(t, "training samples", totalQuota(trainingComponents(r)), b.Train)
	probes := quota(space.SourceProbe)
	checkEqual(t, "target and probe samples", quota(space.SourceTarget)+probes, plan.Target+plan.Probe)
	checkAtMost(t, "probe samples", float64(probes), float64(plan.Probe))
	checkEqual(t, "evaluation samples of the mixture", quota(space.SourceMixture), plan.Mixture)
	checkEqual(t, "samples of pinned evaluation sets", quota(space.SourcePinned), 0)
}

func checkMinimumShareOfTheBase(t rapid.TB, s *space.Space, p *Policy, previous, r *space.Round, rounding float64) {
	t.Helper()

	// The policy's shares are fractions of what protected slices leave, and those take theirs from what is not pinned.
	unpinned := 1.0
	for _, pin := range p.Pins {
		unpinned -= pin.Share
	}
	unprotected := 1.0
	for _, protected := range s.Protected {
		unprotected -= protected.Share / unpinned
	}

	// Beside coverage, protected slices need larger components, which the trust region shrinks only step by step.
	outsideCoverage := 1.0
	if previous != nil {
		outsideCoverage -= fraction(totalShare(coverageComponents(previous)))
	}

	base := fraction(totalShare(trainingComponents(r)) - totalShare(sliceComponents(r)))
	checkAtLeast(t, "share of the base", base, outsideCoverage*unprotected*p.Shares.Base-rounding)
}

func checkLimitsOfBoosts(t rapid.TB, s *space.Space, p *Policy, previous, r *space.Round, rounding float64) {
	t.Helper()
	boosts := lists.Filter(sliceComponents(r), func(c space.Component) bool { return !isProtectedOrPinned(c.Reason) })
	if p.Strategy == StrategyUniform && previous == nil {
		checkEqual(t, "boosts of strategy uniform", len(boosts), 0)
	}
	checkAtMost(t, "share of all boosts", fraction(totalShare(boosts)), p.Shares.Boosted+rounding)

	bySlice := map[string]uint64{} // quota_by splits a boost into several components
	for _, c := range boosts {
		bySlice[s.Describe(c.Slice)] += c.Share
	}
	for slice, share := range bySlice {
		checkAtMost(t, "share of "+slice, fraction(share), p.Shares.Cap+rounding)
	}
}

// checkOverrides checks that each pinned slice has its share to within 2^-32, and that no training component lies
// inside a banned slice (I9).
func checkOverrides(t rapid.TB, s *space.Space, p *Policy, r *space.Round) {
	t.Helper()
	for _, pin := range p.Pins {
		slice := resolveOverride(t, s, pin)
		own := lists.Filter(trainingComponents(r), func(c space.Component) bool { return c.Slice.Equal(slice) })
		checkNear(t, "share of a pin, in units of 2^-32", float64(totalShare(own)), pin.Share*space.Whole, 1)
		for _, c := range own {
			if c.Reason.Pin == nil || c.Reason.Pin.Share != pin.Share {
				t.Fatalf("got reason %+v, want one with a pin of %v", c.Reason, pin.Share)
			}
			checkContains(t, c.Reason.Sentence, "is pinned at")
		}
	}

	for _, override := range p.Bans {
		ban := resolveOverride(t, s, override)
		for _, c := range r.Components {
			for _, row := range c.Cover {
				if banned([]space.Slice{ban}, row) {
					t.Fatalf("%s is banned, but coverage asks for %s", s.Describe(ban), s.Describe(row))
				}
			}
			isInside := len(c.Slice) > 0 && (&evidence.Cell{Slice: c.Slice}).Within(ban)
			if isInside && c.Domain != sample.Evaluation {
				t.Fatalf("%s is banned, but %s has a component", s.Describe(ban), s.Describe(c.Slice))
			}
		}
	}
}

func resolveOverride(t rapid.TB, s *space.Space, o space.Override) space.Slice {
	t.Helper()
	slice, err := o.Resolve(s, "")
	if err != nil {
		t.Fatal(err)
	}
	return slice
}

// checkProtectedSlicesAndPinnedFactors checks, by enumerating all scenarios, that each protected slice has its share
// and that no pinned factor has another level (I9).
func checkProtectedSlicesAndPinnedFactors(t rapid.TB, s *space.Space, r *space.Round, tolerance float64) {
	t.Helper()
	sampler := newSampler(t, s, r)
	pins := space.PinnedLevels(s)
	masses := make([]float64, len(s.Protected))
	for _, x := range allowedScenarios(s, r.Base) {
		density := sampler.Density(x.Codes)
		for i, protected := range s.Protected {
			if protected.Slice.Matches(x.Codes) {
				masses[i] += density
			}
		}
		if violatesAPin(pins, x.Codes) && density+sampler.Target(x.Codes) > 0 {
			t.Fatalf("%v has a density, although the space pins %v", x.Codes, pins)
		}
	}

	for i, protected := range s.Protected {
		checkAtLeast(t, "share of protected "+s.Describe(protected.Slice), masses[i], protected.Share-tolerance)
	}
}

// violatesAPin reports whether a scenario has another level of a pinned factor. An absent factor has no level.
func violatesAPin(pins []space.Predicate, codes []space.Code) bool {
	return slices.ContainsFunc(pins, func(pin space.Predicate) bool {
		code := codes[pin.Factor]
		return code.IsLevel() && int(code) != pin.Level
	})
}

func checkDampingMemory(t rapid.TB, p *Policy, r *space.Round) {
	t.Helper()
	for i, entry := range r.Memory.Slices {
		checkBetween(t, "damping factor", entry.Damping, p.Damping.Least, 1)
		if i > 0 && space.CompareSlices(r.Memory.Slices[i-1].Slice, entry.Slice) >= 0 {
			t.Fatalf("the slices of the memory are not sorted and distinct: %+v", r.Memory)
		}
	}
}

func checkTrustRegion(t rapid.TB, s *space.Space, p *Policy, previous, r *space.Round) {
	t.Helper()
	checkBetween(t, "step", r.Step, 0, 1)
	checkBetween(t, "recorded divergence", r.KL, 0, p.Shares.TrustRegion)

	isExempt := func(r *space.Round) bool { return r.Tilted() || len(coverageComponents(r)) > 0 }
	if previous == nil || isExempt(previous) || isExempt(r) {
		return
	}
	if len(s.Protected) > 0 && trainingSamples(previous) != trainingSamples(r) { // the guarantee depends on the size
		return
	}
	kl := enumeratedDivergence(t, s, r, previous)
	checkNear(t, "recorded divergence", r.KL, kl, .01+.02*kl)
	checkAtMost(t, "divergence by enumeration", kl, 1.02*p.Shares.TrustRegion+.01)
}

// enumeratedDivergence is the reference implementation of KL(r || previous).
func enumeratedDivergence(t rapid.TB, s *space.Space, r, previous *space.Round) (kl float64) {
	t.Helper()
	now := newSampler(t, s, r)
	before := newSampler(t, s, previous)
	for _, x := range allowedScenarios(s, r.Base) {
		if density := now.Density(x.Codes); density > 0 {
			kl += density * math.Log(density/before.Density(x.Codes))
		}
	}
	return kl
}

// checkComponentsAreSplit checks that each training component has one level of the quota_by factor (C6).
func checkComponentsAreSplit(t rapid.TB, r *space.Round, factor int) {
	t.Helper()
	for _, c := range trainingComponents(r) {
		isSplit := c.By != nil && c.By.Factor == factor && c.Fixed().Level(factor) == c.By.Level
		if !isSplit {
			t.Fatalf("component %d is not split by factor %d: %+v", c.Number, factor, c)
		}
	}
}

// checkDensity checks that the density of the training mixture sums to 1, and agrees with what the round requests.
func checkDensity(t rapid.TB, s *space.Space, r *space.Round) {
	t.Helper()

	// With quotas this large, the sampler computes what is requested instead of drawing it.
	large := *r
	large.Components = slices.Clone(r.Components)
	for i := range large.Components {
		large.Components[i].Quota = large.Components[i].Share + 100
	}
	sampler := newSampler(t, s, &large)

	levels := s.EachLevel()
	masses := make([]float64, len(levels))
	total := 0.0
	for _, x := range allowedScenarios(s, r.Base) {
		density := sampler.Density(x.Codes)
		total += density
		for i, level := range levels {
			if level.Matches(x.Codes) {
				masses[i] += density
			}
		}
	}
	requested, err := sampler.Requested(levels)
	if err != nil {
		t.Fatal(err)
	}

	checkNear(t, "sum of the density", total, 1, 1e-6)
	for i, level := range levels {
		checkNear(t, "requested share of "+s.Describe(level), requested[i]/space.Whole, masses[i], 1e-4)
	}
}

func trainingSamples(r *space.Round) uint64 {
	return lists.SumOf(r.Components, func(c space.Component) uint64 { return c.Quota })
}
