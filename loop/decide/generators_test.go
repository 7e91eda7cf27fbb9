package decide

import (
	"slices"

	"pgregory.net/rapid"

	"hone/internal/invalid"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file generates the inputs of property tests. The order of the draws determines the cases of the fixed seed.

// propertySeed is the seed of the decisions in property tests.
const propertySeed = 42

func drawOneOf[T any](t *rapid.T, label string, values ...T) T {
	return rapid.SampledFrom(values).Draw(t, label)
}

// drawPolicy draws a valid policy: the default with any of its settings changed.
func drawPolicy(t *rapid.T) *Policy {
	p := DefaultPolicy()
	p.Name = "random"
	mostlyHone := append(Strategies(), StrategyHone, StrategyHone, StrategyHone, StrategyHone)
	p.Strategy = drawOneOf(t, "strategy", mostlyHone...)
	p.Floor = drawOneOf(t, "floor", .2, 0, .01, 1)
	p.MinimumRows = drawOneOf(t, "minimum rows", 1, 50, 5000)
	p.Memory = drawOneOf(t, "memory", .5, 0, 1, .3)
	p.Window = rapid.IntRange(1, 4).Draw(t, "window")

	p.Search.Order = rapid.IntRange(1, 3).Draw(t, "order")
	p.Search.FalseDiscovery = drawOneOf(t, "false discovery", .05, .5)
	p.Search.MinimumSupport = drawOneOf[float64](t, "support", 12, 1, 3)
	p.Search.MinimumZ = drawOneOf(t, "z", 2.5, 0, 1)
	p.Search.Descent = drawOneOf(t, "descent", .6, 0, 1)
	p.Search.Slices = drawOneOf(t, "slices", 12, 0, 1, 40)

	p.Shares.Base = drawOneOf(t, "base", .35, .001, .9, 1)
	p.Shares.Boosted = min(drawOneOf(t, "boosted", .5, 0, .1, 1), 1-p.Shares.Base)
	p.Shares.Cap = drawOneOf(t, "cap", .15, 0, 1)
	p.Shares.Prevalence = drawOneOf(t, "prevalence", .7, 0, 1)
	p.Shares.Smallest = drawOneOf(t, "smallest", .001, 1e-6, .05)
	p.Shares.TrustRegion = drawOneOf(t, "trust region", 1, 1e-3, .01, .1, 100)

	p.Damping.Samples = drawOneOf[uint64](t, "samples", 150, 1, 20)
	p.Damping.Rows = drawOneOf[float64](t, "rows", 15, 1)
	p.Damping.Reopen = drawOneOf(t, "reopen", 5, 0, 1)
	p.Damping.Trickle = drawOneOf(t, "trickle", .05, 0, 1)
	p.Probes.Slices = drawOneOf(t, "probes", 10, 0, 1)

	schedules := []string{"", ScheduleEvidence, ScheduleLinear, ScheduleCompetence, ScheduleProgress}
	p.Curriculum.Schedule = drawOneOf(t, "schedule", schedules...)
	p.Curriculum.Share = drawOneOf(t, "curriculum", 0, .3, 1)
	p.Curriculum.Rounds = drawOneOf(t, "curriculum rounds", 0, 1, 3)

	if err := p.Validate(); err != nil {
		t.Fatal(err)
	}
	return &p
}

// drawOverrides adds pins and bans to a policy, and skips those that the policy or the space rejects.
func drawOverrides(t *rapid.T, s *space.Space, p *Policy) {
	isAccepted := func() bool {
		if p.Validate() != nil {
			return false
		}
		_, err := Decide(s, p, nil, nil, space.Budget{Campaign: "random", Number: 1, Train: 10}, propertySeed)
		return err == nil
	}

	for range rapid.IntRange(0, 3).Draw(t, "pins") {
		before := p.Pins
		p.Pins = append(slices.Clone(before), space.Override{
			Slice:  s.Names(looptest.DrawSlice(t, s, 3)),
			Author: "ann",
			Share:  drawOneOf(t, "pin", 1e-6, .001, .1, 1./3, .6),
		})
		if !isAccepted() {
			p.Pins = before
		}
	}

	for range rapid.IntRange(0, 2).Draw(t, "bans") {
		before := p.Bans
		p.Bans = append(slices.Clone(before), space.Override{
			Slice:  s.Names(looptest.DrawSlice(t, s, 2)),
			Reason: "it is broken",
		})
		if !isAccepted() {
			p.Bans = before
		}
	}
}

// drawRisks adds up to two risk weights to a space.
func drawRisks(t *rapid.T, s *space.Space) {
	for range rapid.IntRange(0, 2).Draw(t, "risks") {
		slice := looptest.DrawSlice(t, s, 2)
		if s.ValidateSlice("", slice) == nil {
			s.Risks = append(s.Risks, space.Risk{Slice: slice, Weight: drawOneOf(t, "risk", .1, 3, 1e6)})
		}
	}
}

// drawProtectedSlices adds up to three protected slices to a space.
func drawProtectedSlices(t *rapid.T, s *space.Space) {
	for range rapid.IntRange(0, 3).Draw(t, "protected") {
		before := s.Protected
		s.Protected = append(slices.Clone(before), space.Protected{
			Slice:  looptest.DrawSlice(t, s, 3),
			Share:  drawOneOf(t, "share", .001, .05, .3, .8),
			Reason: "someone said so",
		})
		if s.Validate() != nil {
			s.Protected = before
		}
	}
}

func drawEvidence(t *rapid.T, s *space.Space, maxLines int) *evidence.Evidence {
	return evidenceOf(looptest.DrawLines(t, s, maxLines))
}

// drawRichEvidence draws evidence that, in half of the cases, has every optional part: several objectives, extreme
// weights, groups, severities, probes and the costs of samples.
func drawRichEvidence(t *rapid.T, s *space.Space) *evidence.Evidence {
	plain := drawEvidence(t, s, 400)
	if rapid.Bool().Draw(t, "plain") {
		return plain
	}

	seed := rapid.Uint64().Draw(t, "variety")
	below := func(n int64) int64 {
		seed = sample.Mix64(seed)
		return int64(seed % uint64(n))
	}
	e := &evidence.Evidence{}
	if below(2) == 0 {
		e.Learned = []space.Learned{
			{ModelLine: "a", Task: "x", Unit: "mm", Importance: 1e-3},
			{ModelLine: "b", Importance: 1e6},
		}
	}
	if below(2) == 0 {
		e.Severity = []int64{}
		e.Squares = []int64{}
	}

	const one = evidence.MicroUnits
	weights := []int64{1, one / 10, one, 7 * one, evidence.MaxLineWeight}
	for i := range plain.Len() {
		l := evidence.LineAt(plain, i)
		l.From = uint8(below(int64(max(1, len(e.Learned)))))
		l.Weight = weights[below(5)]
		l.Group = uint32(below(6))
		if below(5) == 0 {
			l.Source = space.SourceProbe
		}
		l.Loss = below(1000) - 500
		l.Severity = below(l.Rows*one + 1)
		l.Squares = l.Severity / (1 + below(3))
		e.Append(l)
	}
	e.Sort()

	costOf := func(slice space.Slice) evidence.Made {
		return evidence.Made{Slice: slice, Accepted: below(100), Rejected: below(100), Millis: below(1e6)}
	}
	e.Made = []evidence.Made{costOf(nil)}
	for level := range s.Factors[0].Levels {
		e.Made = append(e.Made, costOf(levelSlice(0, level)))
	}
	return e
}

// drawScores adds sample scores to the evidence in most cases, with random effects of levels and of pairs.
func drawScores(t *rapid.T, s *space.Space, e *evidence.Evidence) {
	if rapid.IntRange(0, 4).Draw(t, "scored") == 4 {
		return
	}

	seed := rapid.Uint64().Draw(t, "effects")
	randomEffects := func(codes []space.Code) (score float64) {
		for f, code := range codes {
			score += float64(sample.Mix64(seed+uint64(f)<<32+uint64(code)<<16+uint64(codes[0])) % 4)
		}
		return score
	}
	e.Scores = scoredEvidence(t, s, 200, seed, randomEffects).Scores
}

func drawBudget(t *rapid.T, s *space.Space, number int) space.Budget {
	b := space.Budget{Campaign: "random", Number: number}
	b.Train = drawOneOf[uint64](t, "train", 1500, 0, 1, 7, sample.MaxQuota-1)
	b.Evaluation.Target = drawOneOf[uint64](t, "target", 0, 100, sample.MaxQuota-1)
	b.Evaluation.Mixture = drawOneOf[uint64](t, "mixture", 0, 100, 3)
	if b.Evaluation.Target < 1000 {
		b.Evaluation.Probe = drawOneOf[uint64](t, "probe", 0, 100, 3)
	}
	if b.Train == 0 {
		b.Evaluation.Mixture = 0
	}

	if rapid.Bool().Draw(t, "split") {
		f := rapid.IntRange(0, len(s.Factors)-1).Draw(t, "quota_by")
		if s.Factors[f].When == nil {
			b.QuotaBy = s.Factors[f].Name
		}
	}
	return b
}

// isRejectionOf reports whether err is an unwrapped validation error of one of the fields.
func isRejectionOf(err error, fields ...string) bool {
	rejection, ok := err.(*invalid.Error)
	return ok && slices.Contains(fields, rejection.Field)
}

// isUndrawable reports whether a decision was rejected because random constraints leave too little of the base, or of
// a level of quota_by. Any other error fails the test.
func isUndrawable(t *rapid.T, err error) bool {
	t.Helper()
	if err != nil && !isRejectionOf(err, "floor", "quota_by") {
		t.Fatal(err)
	}
	return err != nil
}
