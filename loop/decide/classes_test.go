package decide

import (
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// classCase has the inputs of a round of 1,000 samples, in a space with the class factor part and the factor light.
type classCase struct {
	space    *space.Space
	policy   *Policy
	previous *space.Round
	evidence *evidence.Evidence
	results  *evidence.ClassResults
	budget   space.Budget
}

// classesWith gives each class 100 outcomes with a failure rate. The last rate also applies to all later classes.
func classesWith(classes int, rates ...float64) *classCase {
	c := &classCase{space: looptest.OneFactor(2), policy: newPolicy(), budget: newBudget(2, 1000)}
	c.space.Factors = []space.Factor{uniformFactor("part", classes), uniformFactor("light", 2)}
	c.evidence = &evidence.Evidence{Classes: []evidence.ClassResults{{
		Factor: "part",
		Rows:   slices.Repeat([]int64{100}, classes),
		Values: lists.Tabulate(classes, func(level int) float64 { return rates[min(level, len(rates)-1)] }),
	}}}
	c.results = &c.evidence.Classes[0]
	c.budget.QuotaBy = "part"
	return c
}

// asMetric makes the rates values of the metric ap.
func (c *classCase) asMetric(better space.Direction) *classCase {
	c.space.Tasks = []space.Task{{Name: "detect", Metrics: []space.Metric{{Name: "ap", Better: better}}}}
	c.results.Metric = "ap"
	return c
}

func (c *classCase) judgedBy(verdict space.Criterion) *classCase {
	c.space.Tasks = []space.Task{{Name: "classify", Verdict: &verdict}}
	return c
}

// withLines adds the outcomes as real examples with their class and a level of light.
func (c *classCase) withLines(light space.Code) *classCase {
	for level, rate := range c.results.Values {
		c.evidence.Append(realLine(100, int64(100*rate), space.Code(level), light))
	}
	return c
}

func (c *classCase) decide(t *testing.T) *space.Round {
	t.Helper()
	r := mustDecide(t, c.space, c.policy, c.previous, c.evidence, c.budget)
	checkEqual(t, "samples", r.Quota(sample.Train), c.budget.Train)
	return r
}

func weakClassShare(r *space.Round) float64 {
	return fraction(totalShare(lists.Filter(r.Components, space.IsForWeakClass)))
}

func hasReplay(r *space.Round) bool {
	return slices.ContainsFunc(r.Components, func(c space.Component) bool { return c.Replay })
}

func TestAWeakClassGetsMoreSamplesAndAReason(t *testing.T) {
	for name, change := range map[string]func(*space.Budget){
		"with quotas":    func(*space.Budget) {},
		"without quotas": func(b *space.Budget) { b.QuotaBy = "" },
		"in blocks":      func(b *space.Budget) { b.Block = 20 },
	} {
		c := classesWith(4, .6, .2)
		change(&c.budget)

		r := c.decide(t)

		checkNear(t, name, drawnShare(t, c.space, r, "part", "l0"), .15+.85/4, .02)
		checkContains(t, mustHaveComponent(t, r, levelSlice(0, 0)).Reason.Sentence,
			"weak on class l0", "60 of 100 rows", "2.0 times the mean", "extra 15%")
		checkContains(t, r.Notes[0], "15% of the round goes to the weak classes of part: l0.")
	}
}

func TestAClassThatAlwaysFailsGetsABoundedShareInEveryRound(t *testing.T) {
	for classes, want := range map[int]float64{2: .15, 43: 4. / 43, 1000: .004} {
		c := classesWith(classes, 1, .01)
		for range 2 {
			c.previous = c.decide(t)
			checkNear(t, "extra share", weakClassShare(c.previous), want, 1e-6)
		}
	}
}

func TestASmallRoundGoesToTheWeakestOfManyClasses(t *testing.T) {
	c := classesWith(1000, lists.Tabulate(1000, func(level int) float64 { return float64(level) / 1000 })...)
	c.budget.Train = 200

	r := c.decide(t)

	checkBetween(t, "extra share", weakClassShare(r), .4, .5)
	for _, component := range sliceComponents(r) {
		checkAtLeast(t, "level", float64(component.Slice[0].Level), 900)
		checkEqual(t, "quota", component.Quota, 1)
	}
}

func TestAClassThatHasRecoveredLosesItsExtraShareAtOnce(t *testing.T) {
	c := classesWith(4, .2)
	c.previous = classesWith(4, .6, .2).decide(t)
	c.policy.Shares.TrustRegion = .001

	checkNoComponent(t, c.decide(t), levelSlice(0, 0))
}

func TestAMetricByClassSteersInItsDirectionAndOnAnyScale(t *testing.T) {
	for name, c := range map[string]*classCase{
		"fractions":          classesWith(4, .3, .8).asMetric(space.Higher),
		"percentages":        classesWith(4, 30, 80).asMetric(space.Higher),
		"errors":             classesWith(4, 14, 3).asMetric(space.Lower),
		"an undefined value": classesWith(4, .3, -1, .8).asMetric(space.Higher),
	} {
		r := c.decide(t)

		checkNear(t, name, weakClassShare(r), .15, 1e-6)
		checkContains(t, mustHaveComponent(t, r, levelSlice(0, 0)).Reason.Sentence, "which has ap ")
	}
}

func TestTheSharesOfClassesFollowTheVerdict(t *testing.T) {
	extra := func(verdict space.Criterion) (frequent, rare float64) {
		c := classesWith(20, .6, .6, .3).judgedBy(verdict)
		c.results.Rows[0] = 40_000
		c.results.Rows[1] = 10_000
		r := c.decide(t)
		return componentShare(r, levelSlice(0, 0)), componentShare(r, levelSlice(0, 1))
	}

	frequent, rare := extra(space.Criterion{Metric: "correct"})
	checkNear(t, "ratio for accuracy", frequent/rare, 2, .01)
	frequent, rare = extra(space.Criterion{Metric: "loss", WholeSet: true})
	checkNear(t, "ratio for a mean of classes", frequent/rare, 1, .01)
	_, forWorst := extra(space.Criterion{Metric: "correct", WorstOf: []string{"label"}})
	checkAtLeast(t, "gain for the worst class", forWorst/rare, 1.5)
}

func TestAVerdictOnTheWorstClassExceedsOnlyTheDefaultOfSharesBoosted(t *testing.T) {
	for boosted, want := range map[float64]float64{.5: .65, .4: .4} {
		c := classesWith(10, .9, .9, .9, .9, .9, .1).judgedBy(space.Criterion{WorstOf: []string{"part"}})
		c.policy.Shares.Boosted = boosted

		checkNear(t, "extra share", weakClassShare(c.decide(t)), want, 1e-6)
	}
}

func TestResultsByClassSayWhyTheyDoNotSteer(t *testing.T) {
	for note, change := range map[string]func(*classCase){
		"0 failures":       func(c *classCase) { clear(c.results.Values) },
		"clearly weaker":   func(c *classCase) { c.results.Values = []float64{.26, .2, .17, .2} },
		"no class is":      func(c *classCase) { c.results.Values = []float64{1, 1, 1, 1} },
		"than the others":  func(c *classCase) { c.asMetric(space.Higher).results.Values = []float64{.99, 1, 1, 1} },
		"no level of part": func(c *classCase) { *c.results = evidence.ClassResults{Unmatched: 4} },
		"their metrics":    func(c *classCase) { *c.results = evidence.ClassResults{} },
		"held at one":      func(c *classCase) { c.budget.Hold = levelSlice(0, 1) },
		"tilt: false":      func(c *classCase) { c.space.Factors[0].Tilt = new(false) },
		"leave no room":    func(c *classCase) { c.policy.Shares.Boosted = 0 },
		"sets the share":   func(c *classCase) { c.policy.Bans = []space.Override{banOf("part", "l0")} },
		"each weak class":  func(c *classCase) { c.policy.Pins = []space.Override{pinOf(.01, "part", "l0")} },
	} {
		c := classesWith(4, .6, .2)
		change(c)

		r := c.decide(t)

		checkEqual(t, note, weakClassShare(r), 0)
		checkContains(t, strings.Join(r.Notes, " "), "do not steer, because", note)
	}
}

func TestOtherPoliciesIgnoreResultsByClass(t *testing.T) {
	for name, change := range map[string]func(*classCase){
		"failures: slices": func(c *classCase) { c.policy.Failures = FailuresSlices },
		"another strategy": func(c *classCase) { c.policy.Strategy = StrategyUniform },
		"an objective":     func(c *classCase) { SetObjective(c.policy, ObjectiveTail) },
	} {
		c := classesWith(4, .6, .2).withLines(space.Unknown)
		change(c)

		got := c.decide(t)

		c.evidence.Classes = nil
		want := c.decide(t)
		want.Evidence = got.Evidence
		checkSameRound(t, name, got, want)
	}
}

func TestOnlyFailuresWithFurtherFactorsAreAlsoReplayed(t *testing.T) {
	for light, replayed := range map[space.Code]bool{space.Unknown: false, 0: true} {
		r := classesWith(4, .6, .2).withLines(light).decide(t)

		checkAtLeast(t, "extra share", weakClassShare(r), .1)
		checkEqual(t, "replay", hasReplay(r), replayed)
	}
}

func TestAClassThatTheSearchBoostsGetsNoSecondComponent(t *testing.T) {
	r := classesWith(40, .9, .2).withLines(space.Unknown).decide(t)

	mustHaveComponent(t, r, levelSlice(0, 0))
	checkEqual(t, "extra share", weakClassShare(r), 0)
}

func TestAProtectedClassKeepsItsShareBesideAWeakOne(t *testing.T) {
	c := classesWith(4, .6, .2)
	c.space.Protected = []space.Protected{{Slice: levelSlice(0, 3), Share: .24}}

	r := c.decide(t)

	checkAtLeast(t, "extra share", weakClassShare(r), .1)
	checkAtLeast(t, "protected share", drawnShare(t, c.space, r, "part", "l3"), .24)
}

func TestAWeakClassOfADerivedLabelGetsAllItsScenarios(t *testing.T) {
	c := classesWith(2, .6, .1)
	c.space.Factors[1].When = new(levelSet(0, 0))
	c.space.Derived = []space.Derived{{
		Name:   "label",
		Levels: []string{"hidden", "visible"},
		Rules:  []space.DerivedRule{{When: []space.LevelSet{levelSet(1, 0)}, Level: 1}},
	}}
	c.results.Factor = "label"

	r := c.decide(t)

	checkNear(t, "without light", componentShare(r, levelSlice(0, 1)), .1, 1e-6)
	checkNear(t, "in the other light", componentShare(r, space.Slice{{}, {Factor: 1, Level: 1}}), .05, 1e-6)
}

func TestTheSamplesOfAWeakClassFollowTheTilt(t *testing.T) {
	c := classesWith(4, .6, .2)
	c.evidence.Scores = []evidence.SampleScores{{
		Model: "net@1",
		Codes: [][]space.Code{
			lists.Tabulate(400, func(i int) space.Code { return space.Code(i / 100) }),
			lists.Tabulate(400, func(i int) space.Code { return space.Code(i % 100 / 50) }),
		},
		Values: lists.Tabulate(400, func(i int) float64 { return float64(i % 100) }),
	}}

	r := c.decide(t)

	weak := mustHaveComponent(t, r, levelSlice(0, 0))
	drawn := firstScenarios(t, newSampler(t, c.space, r), *weak, 100)
	favoured := lists.Count(drawn, func(x space.Scenario) bool { return x.Codes[1] == 1 })
	checkAtLeast(t, "samples in the light that scores high", float64(favoured), 60)
}
