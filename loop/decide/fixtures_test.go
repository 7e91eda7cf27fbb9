package decide

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file has the fixtures and checks that many test files share. Those that take a rapid.TB also serve properties.

// Inputs of a decision.

func newPolicy() *Policy {
	p := DefaultPolicy()
	p.Name = "default"
	return &p
}

// newBudget returns the budget of a round with training samples only.
func newBudget(number int, train uint64) space.Budget {
	return space.Budget{Campaign: "c", Number: number, Train: train}
}

// levelsByName turns alternating names of factors and levels into the slice of an override.
func levelsByName(pairs ...string) map[string]string {
	levels := map[string]string{}
	for pair := range slices.Chunk(pairs, 2) {
		levels[pair[0]] = pair[1]
	}
	return levels
}

func pinOf(share float64, pairs ...string) space.Override {
	return space.Override{Slice: levelsByName(pairs...), Share: share}
}

func banOf(pairs ...string) space.Override { return space.Override{Slice: levelsByName(pairs...)} }

// levelSlice returns the slice of one level of one factor.
func levelSlice(factor, level int) space.Slice { return space.Slice{{Factor: factor, Level: level}} }

func levelSet(factor int, levels ...int) space.LevelSet {
	return space.LevelSet{Factor: factor, Levels: levels}
}

// forbid returns the constraint that no scenario lies in all of the sets.
func forbid(sets ...space.LevelSet) space.Constraint { return space.Constraint{When: sets} }

// implies returns the constraint that a scenario in the first set also lies in the second.
func implies(when, then space.LevelSet) space.Constraint {
	return space.Constraint{When: []space.LevelSet{when}, Then: []space.LevelSet{then}}
}

// uniformFactor returns a factor with the equally likely levels l0, l1 and so on.
func uniformFactor(name string, levels int) space.Factor {
	f := looptest.OneFactor(levels).Factors[0]
	f.Name = name
	return f
}

func mustBeValid(t rapid.TB, s *space.Space) {
	t.Helper()
	if err := s.Validate(); err != nil {
		t.Fatal(err)
	}
}

// Evidence.

// evidenceOf returns the canonical evidence of the lines.
func evidenceOf(lines []looptest.Line) *evidence.Evidence {
	e := &evidence.Evidence{}
	for _, l := range lines {
		origin := evidence.Synthetic
		if l.Real {
			origin = evidence.Real
		}
		e.Append(evidence.Line{
			Codes:    l.Codes,
			Age:      l.Age,
			Source:   l.Source,
			Origin:   origin,
			Rows:     l.Rows,
			Failures: l.Failures,
		})
	}
	e.Sort()
	return e
}

func sortedEvidence(lines ...evidence.Line) *evidence.Evidence {
	e := &evidence.Evidence{}
	for _, l := range lines {
		e.Append(l)
	}
	e.Sort()
	return e
}

// realLine returns a line of the newest model version's outcomes on real examples from the target.
func realLine(rows, failures int64, codes ...space.Code) evidence.Line {
	return evidence.Line{
		Codes:    codes,
		Source:   space.SourceTarget,
		Origin:   evidence.Real,
		Rows:     rows,
		Failures: failures,
	}
}

// syntheticLine is realLine for synthetic samples.
func syntheticLine(rows, failures int64, codes ...space.Code) evidence.Line {
	l := realLine(rows, failures, codes...)
	l.Origin = evidence.Synthetic
	return l
}

// aged attributes a line to an earlier model version.
func aged(age uint8, l evidence.Line) evidence.Line {
	l.Age = age
	return l
}

// sliceRates holds the failure rates of planted slices, which are written as "background=metal light=low".
type sliceRates = map[string]float64

// plantedEvidence returns rows from the target that fail at the given rate, except in the planted slices.
func plantedEvidence(t testing.TB, s *space.Space, rows int, rate float64, planted sliceRates) *evidence.Evidence {
	t.Helper()
	return evidenceOf(looptest.PlantedLines(t, s, rows, rate, planted))
}

// evidenceByLevel returns one line for each level of looptest.OneFactor(levels), all with the same number of rows.
func evidenceByLevel(levels int, rows int64, failures func(level int) int64) *evidence.Evidence {
	e := &evidence.Evidence{}
	for level := range levels {
		e.Append(syntheticLine(rows, failures(level), space.Code(level)))
	}
	return e
}

// failing returns the failures of each level, for evidenceByLevel. The last count also applies to all later levels.
func failing(counts ...int64) func(level int) int64 {
	return func(level int) int64 { return counts[min(level, len(counts)-1)] }
}

// The slices of looptest.Shapes that the tests plant.

func darkMetal(t testing.TB) space.Slice {
	return looptest.Slice(t, looptest.Shapes(), "background", "metal", "light", "low")
}

func nearGlare(t testing.TB) space.Slice {
	return looptest.Slice(t, looptest.Shapes(), "light", "glare", "scale", "near")
}

func occludedAndRotated(t testing.TB) space.Slice {
	return looptest.Slice(t, looptest.Shapes(), "occlusion", "strong", "rotation", "r225")
}

// darkMetalFails returns evidence on looptest.Shapes in which darkMetal fails in 70% of the rows, and the rest in 4%.
func darkMetalFails(t testing.TB, rows int) *evidence.Evidence {
	return plantedEvidence(t, looptest.Shapes(), rows, .04, sliceRates{"background=metal light=low": .7})
}

// pressSpace returns the space of a camera that watches a press. Bare hands are rare in deployment.
func pressSpace() *space.Space {
	return &space.Space{Name: "press", Version: 1, Factors: []space.Factor{
		looptest.Categorical("hand", "none", .96, "bare", .04),
		looptest.Categorical("light", "low", .2, "day", .5, "glare", .3),
		looptest.Categorical("part", "bolt", .5, "gear", .5),
	}}
}

// protectedPressSpace returns pressSpace with a minimum share for bare hands.
func protectedPressSpace(share float64) *space.Space {
	s := pressSpace()
	s.Protected = []space.Protected{{
		Slice:  bareHand(),
		Share:  share,
		Reason: "a hand must be seen before the press closes",
	}}
	return s
}

func bareHand() space.Slice { return levelSlice(0, 1) }

func darkGear(t testing.TB) space.Slice {
	return looptest.Slice(t, pressSpace(), "light", "low", "part", "gear")
}

// darkGearFails returns evidence on pressSpace in which darkGear fails in 75% of the rows, and the rest in 2%.
func darkGearFails() *evidence.Evidence {
	var lines []evidence.Line
	for hand := range space.Code(2) {
		for light := range space.Code(3) {
			for part := range space.Code(2) {
				l := realLine(400, 8, hand, light, part)
				if light == 0 && part == 1 {
					l.Failures = 300
				}
				lines = append(lines, l)
			}
		}
	}
	return sortedEvidence(lines...)
}

// Decisions.

// mustDecide decides a round with seed 1.
func mustDecide(
	t rapid.TB, s *space.Space, p *Policy, previous *space.Round, e *evidence.Evidence, b space.Budget,
) *space.Round {
	t.Helper()
	return mustDecideWithSeed(t, s, p, previous, e, b, 1)
}

func mustDecideWithSeed(
	t rapid.TB, s *space.Space, p *Policy, previous *space.Round, e *evidence.Evidence, b space.Budget, seed uint64,
) *space.Round {
	t.Helper()
	r, err := Decide(s, p, previous, e, b, seed)
	if err != nil {
		t.Fatalf("round %d: %v", b.Number, err)
	}
	return &r
}

// Rounds and their samples.

// fraction converts a share in units of 2^-32 to a fraction of 1.
func fraction(share uint64) float64 { return float64(share) / space.Whole }

// componentOf returns the first training component of a slice, or nil. The nil slice selects the base.
func componentOf(r *space.Round, slice space.Slice) *space.Component {
	for i := range r.Components {
		c := &r.Components[i]
		if c.Domain == sample.Train && c.Slice.Equal(slice) {
			return c
		}
	}
	return nil
}

func mustHaveComponent(t testing.TB, r *space.Round, slice space.Slice) *space.Component {
	t.Helper()
	c := componentOf(r, slice)
	if c == nil {
		t.Fatalf("round %d has no component of %v: %s", r.Number, slice, r.Canonical())
	}
	return c
}

func checkNoComponent(t testing.TB, r *space.Round, slice space.Slice) {
	t.Helper()
	if c := componentOf(r, slice); c != nil {
		t.Errorf("round %d: got component %+v, want none of that slice", r.Number, c)
	}
}

// componentShare returns the share of a slice's own component, or 0 if it has none.
func componentShare(r *space.Round, slice space.Slice) float64 {
	if c := componentOf(r, slice); c != nil {
		return fraction(c.Share)
	}
	return 0
}

func trainingComponents(r *space.Round) []space.Component {
	return lists.Filter(r.Components, func(c space.Component) bool { return c.Domain == sample.Train })
}

// sliceComponents returns the training components of boosted, pinned and protected slices.
func sliceComponents(r *space.Round) []space.Component {
	return lists.Filter(trainingComponents(r), func(c space.Component) bool { return len(c.Slice) > 0 })
}

func coverageComponents(r *space.Round) []space.Component {
	return lists.Filter(r.Components, func(c space.Component) bool { return len(c.Cover) > 0 })
}

func evaluationComponents(r *space.Round, source space.Source) []space.Component {
	return lists.Filter(r.Components, func(c space.Component) bool {
		return c.Domain != sample.Train && c.Source == source
	})
}

func totalShare(components []space.Component) (sum uint64) {
	for _, c := range components {
		sum += c.Share
	}
	return sum
}

func totalQuota(components []space.Component) (sum uint64) {
	for _, c := range components {
		sum += c.Quota
	}
	return sum
}

func newSampler(t rapid.TB, s *space.Space, r *space.Round) *space.Sampler {
	t.Helper()
	sampler, err := space.NewSampler(s, r)
	if err != nil {
		t.Fatal(err)
	}
	return sampler
}

// firstScenarios returns the first n scenarios of a component.
func firstScenarios(t rapid.TB, sampler *space.Sampler, c space.Component, n uint64) []space.Scenario {
	t.Helper()
	scenarios := make([]space.Scenario, n)
	for index := range n {
		x, err := sampler.Scenario(c.Domain, c.Number, index)
		if err != nil {
			t.Fatal(err)
		}
		scenarios[index] = x
	}
	return scenarios
}

// scenariosOf returns the scenarios of all of a round's samples in a domain.
func scenariosOf(t rapid.TB, s *space.Space, r *space.Round, domain sample.Domain) (scenarios []space.Scenario) {
	t.Helper()
	sampler := newSampler(t, s, r)
	for _, c := range r.Components {
		if c.Domain == domain {
			scenarios = append(scenarios, firstScenarios(t, sampler, c, c.Quota)...)
		}
	}
	return scenarios
}

// drawnShare returns the fraction of a round's training samples that have the named levels.
func drawnShare(t testing.TB, s *space.Space, r *space.Round, names ...string) float64 {
	t.Helper()
	slice := looptest.Slice(t, s, names...)
	all := scenariosOf(t, s, r, sample.Train)
	inside := lists.Filter(all, func(x space.Scenario) bool { return slice.Matches(x.Codes) })
	return float64(len(inside)) / float64(len(all))
}

// allowedScenarios enumerates the scenarios that the space's constraints allow.
func allowedScenarios(s *space.Space, marginals []space.Marginal) []looptest.Weighted {
	isAllowed := func(x looptest.Weighted) bool { return looptest.Allowed(s, x.Codes) }
	return lists.Filter(looptest.Enumerate(s, marginals), isAllowed)
}

// Checks. NaN fails all those of numbers.

func checkEqual[T comparable](t rapid.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

func checkNear(t rapid.TB, what string, got, want, tolerance float64) {
	t.Helper()
	if !(math.Abs(got-want) <= tolerance) {
		t.Errorf("%s: got %v, want %v ± %v", what, got, want, tolerance)
	}
}

// checkAlmostEqual allows only for the rounding of floating-point arithmetic.
func checkAlmostEqual(t rapid.TB, what string, got, want float64) {
	t.Helper()
	if !looptest.Near(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// checkBetween checks that low ≤ got ≤ high.
func checkBetween(t rapid.TB, what string, got, low, high float64) {
	t.Helper()
	if !(low <= got && got <= high) {
		t.Errorf("%s: got %v, want %v to %v", what, got, low, high)
	}
}

func checkAtLeast(t rapid.TB, what string, got, low float64) {
	t.Helper()
	if !(got >= low) {
		t.Errorf("%s: got %v, want at least %v", what, got, low)
	}
}

func checkAtMost(t rapid.TB, what string, got, high float64) {
	t.Helper()
	if !(got <= high) {
		t.Errorf("%s: got %v, want at most %v", what, got, high)
	}
}

// checkIncreasing checks that each value is greater than the one before it.
func checkIncreasing(t rapid.TB, what string, values ...float64) {
	t.Helper()
	for i := 1; i < len(values); i++ {
		if !(values[i-1] < values[i]) {
			t.Errorf("%s: got %v, want increasing values", what, values)
			return
		}
	}
}

// checkRoundedQuota checks that a quota differs from the exact number of samples by less than one.
func checkRoundedQuota(t rapid.TB, quota uint64, exact float64) {
	t.Helper()
	if !(math.Abs(float64(quota)-exact) < 1) {
		t.Errorf("got a quota of %d, want %v rounded up or down", quota, exact)
	}
}

func checkContains(t rapid.TB, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("got %q, want it to contain %q", text, part)
		}
	}
}

func checkErrorContains(t rapid.TB, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got error %v, want one with %q", err, text)
	}
}

// checkRejected checks that err is a validation error of the field, and that its problem contains the given parts.
func checkRejected(t rapid.TB, err error, field string, problem ...string) {
	t.Helper()
	rejection, ok := errors.AsType[*invalid.Error](err)
	if !ok || rejection.Field != field {
		t.Fatalf("got error %v, want a validation error of %s", err, field)
	}
	checkContains(t, rejection.Problem, problem...)
}

// checkSameRound checks that two rounds have the same canonical bytes.
func checkSameRound(t rapid.TB, what string, got, want *space.Round) {
	t.Helper()
	if !bytes.Equal(got.Canonical(), want.Canonical()) {
		t.Fatalf("%s:\ngot  %s\nwant %s", what, got.Canonical(), want.Canonical())
	}
}

// checkFinite checks that a round can be stored and that its sentences are well-formed.
func checkFinite(t rapid.TB, r *space.Round) {
	t.Helper()
	text := string(r.Canonical()) // panics on a number that is not finite
	if strings.Contains(text, "NaN") || strings.Contains(text, "%!") {
		t.Fatalf("the round contains NaN or a formatting error: %s", text)
	}
}

// checkWeight checks that a training sample's importance weight is positive and finite.
func checkWeight(t rapid.TB, sampler *space.Sampler, component int, x space.Scenario) {
	w := sampler.Weight(sample.Train, component, x.Codes)
	if !(w > 0) || math.IsInf(w, 0) {
		t.Helper()
		t.Fatalf("got importance weight %v for %v, want a positive, finite one", w, x.Codes)
	}
}
