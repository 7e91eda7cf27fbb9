package tilting_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/stat"

	"hone/internal/lists"
	"hone/internal/roundnote"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// The factors of the tests' space. The class has two levels, and the others range from 0 to 1 in two bins.
const (
	class = iota
	light
	size
	idle
)

// measure is a function of a sample's factor values.
type measure func(values []float64) float64

// campaign runs rounds through the real decision, sampler and encoding of evidence.
type campaign struct {
	t      *testing.T
	space  *space.Space
	policy decide.Policy
	budget space.Budget
	random *rand.Rand
	labels map[string]measure

	round     *space.Round
	scenarios []space.Scenario
}

func newCampaign(t *testing.T, seed uint64) *campaign {
	s := looptest.UniformSpace("class", 2)
	for _, name := range []string{"light", "size", "idle"} {
		s.Factors = append(s.Factors, space.Factor{Name: name, Kind: space.Numeric, Levels: []space.Level{
			{Name: "[0,0.5)", Target: 0.5, High: 0.5},
			{Name: "[0.5,1)", Target: 0.5, Low: 0.5, High: 1},
		}})
	}

	c := &campaign{
		t:      t,
		space:  s,
		policy: decide.DefaultPolicy(),
		budget: space.Budget{Campaign: "c", Train: 600, QuotaBy: "class", Accumulate: true},
		random: rand.New(rand.NewPCG(seed, 1)),
	}
	c.policy.Name = "p"
	c.policy.Floor = 0.03
	return c
}

func (c *campaign) decide(e *evidence.Evidence) {
	c.t.Helper()
	c.budget.Number++
	round, err := decide.Decide(c.space, &c.policy, c.round, e, c.budget, c.random.Uint64())
	if err != nil {
		c.t.Fatal(err)
	}
	sampler, err := space.NewSampler(c.space, &round)
	if err != nil {
		c.t.Fatal(err)
	}

	c.round = &round
	c.scenarios = nil
	for _, component := range round.Components {
		for i := range component.Quota {
			x, err := sampler.Scenario(sample.Train, component.Number, i)
			if err != nil {
				c.t.Fatal(err)
			}
			c.scenarios = append(c.scenarios, x)
		}
	}
}

func (c *campaign) values(x space.Scenario) []float64 {
	return lists.Tabulate(len(x.Codes), func(f int) float64 {
		if value, numeric := c.space.Factors[f].Value(x.Codes[f], x.Fractions[f]); numeric {
			return value
		}
		return float64(x.Codes[f])
	})
}

func (c *campaign) measured(name string, m measure) evidence.SampleScores {
	s := evidence.SampleScores{Model: name, Scored: int64(len(c.scenarios))}
	s.Values = lists.Map(c.scenarios, func(x space.Scenario) float64 { return m(c.values(x)) })
	for f := range c.space.Factors {
		s.Codes = append(s.Codes, lists.Map(c.scenarios, func(x space.Scenario) space.Code { return x.Codes[f] }))
		s.Positions = append(s.Positions, lists.Map(c.scenarios, func(x space.Scenario) uint8 {
			return evidence.Position(x.Fractions[f])
		}))
	}
	s.Sort()
	return s
}

// run decides rounds by a score plus standard normal noise. Each of edits changes the scores first.
func (c *campaign) run(rounds int, score measure, edits ...func(*evidence.SampleScores)) {
	c.t.Helper()
	if c.round == nil {
		c.decide(nil)
	}
	var e evidence.Evidence
	for property, m := range c.labels {
		e.Labels = append(e.Labels, c.measured(property, m))
	}

	for range rounds {
		scores := c.measured("m@1", func(v []float64) float64 { return score(v) + c.random.NormFloat64() })
		for _, edit := range edits {
			edit(&scores)
		}
		e.Scores = []evidence.SampleScores{scores}
		stored, err := evidence.DecodeEvidence(e.Encode())
		if err != nil || !reflect.DeepEqual(stored.Scores, e.Scores) || !reflect.DeepEqual(stored.Labels, e.Labels) {
			c.t.Fatalf("the evidence does not survive its encoding: %v", err)
		}
		c.decide(&stored)
	}
}

// expect checks the mean of a measure in the latest round.
func (c *campaign) expect(what string, low, high float64, m measure) {
	c.t.Helper()
	if mean := stat.Mean(c.measured("", m).Values, nil); !(mean >= low && mean <= high) {
		c.t.Errorf("%s is %.3f in round %d, want %v to %v", what, mean, c.round.Number, low, high)
	}
}

func (c *campaign) expectNote(text string) {
	c.t.Helper()
	if !strings.Contains(strings.Join(c.round.Notes, " "), text) {
		c.t.Errorf("no note says %q: %q", text, c.round.Notes)
	}
}

func value(factor int) measure { return func(v []float64) float64 { return v[factor] } }

func between(factor int, low, high float64) measure {
	return func(v []float64) float64 {
		if v[factor] >= low && v[factor] < high {
			return 1
		}
		return 0
	}
}

func nothing([]float64) float64 { return 0 }

func darkAndSmall(v []float64) float64 { return -5 * (v[light] + v[size]) }

func asView(gap float64) func(*evidence.SampleScores) {
	return func(s *evidence.SampleScores) {
		s.View = "tone"
		s.Gap = gap
	}
}

// The scores are log density ratios of real examples, whose light is 0.3 ± 0.06, to the latest samples.
func TestTiltConvergesToTheRealDistributionInsideABin(t *testing.T) {
	for seed := range uint64(3) {
		c := newCampaign(t, seed)
		c.decide(nil)
		for round := range 16 {
			made := c.measured("", value(light)).Values
			c.run(1, func(v []float64) float64 {
				near := lists.Filter(made, func(other float64) bool { return math.Abs(other-v[light]) < 0.02 })
				return -math.Pow((v[light]-0.3)/0.06, 2)/2 - math.Log(float64(len(near)))
			})
			if round >= 9 {
				c.expect("the share within two standard deviations", 0.85, 0.995, between(light, 0.18, 0.42))
				c.expect("the share within half of one", 0.25, 0.55, between(light, 0.27, 0.33))
			}
		}

		c.expect("a factor without an effect", 0.42, 0.58, value(idle))
		c.expect("the class", 0.5, 0.5, value(class))
	}
}

func TestMeaninglessScoresRarelyTiltInTenRounds(t *testing.T) {
	tilted := 0
	for seed := range uint64(30) {
		c := newCampaign(t, seed)
		c.budget.Train = 200
		c.run(10, nothing)
		if c.round.Tilt != nil {
			tilted++
		}
	}

	if tilted > 2 {
		t.Errorf("%d of 30 campaigns are tilted", tilted)
	}
}

func TestTiltStaysWithoutNewEvidence(t *testing.T) {
	for note, next := range map[string]func(*campaign){
		"no better than chance":       func(c *campaign) { c.run(1, nothing) },
		"do not differ significantly": func(c *campaign) { c.run(1, darkAndSmall, asView(0)) },
		"are stale":                   func(c *campaign) { c.run(1, darkAndSmall, func(s *evidence.SampleScores) { s.Age = 1 }) },
		"are equal":                   func(c *campaign) { c.run(1, nothing, func(s *evidence.SampleScores) { clear(s.Values) }) },
		"":                            func(c *campaign) { c.decide(nil) },
	} {
		c := newCampaign(t, 1)
		c.run(2, darkAndSmall)
		before := c.round.Tilt
		next(c)
		if before.Steps != 2 || !reflect.DeepEqual(c.round.Tilt, before) {
			t.Errorf("%q: the tilt went from %+v to %+v", note, before, c.round.Tilt)
		}
		c.expectNote(note)
	}
}

func TestStepsShrinkWithTheGap(t *testing.T) {
	wide := newCampaign(t, 1)
	wide.run(1, darkAndSmall, asView(1))
	wide.expect("the light", 0.2, 0.35, value(light))

	narrow := newCampaign(t, 1)
	narrow.run(1, darkAndSmall, asView(0.3))
	narrow.expect("the light", 0.45, 0.49, value(light))
}

func TestEachClassGetsItsOwnRangeAlsoWithoutQuotaBy(t *testing.T) {
	c := newCampaign(t, 1)
	c.budget.QuotaBy = ""
	c.labels = map[string]measure{evidence.LabelClass: value(class)}
	distance := func(v []float64) float64 { return math.Abs(v[light] - 0.2 - 0.6*v[class]) }
	c.run(5, func(v []float64) float64 { return 5*v[class] - 10*distance(v) })

	c.expect("the distance from the class's light", 0, 0.13, distance)
	c.expect("the class", 0.48, 0.52, value(class))
}

func TestCircularFactorGathersAroundItsEnds(t *testing.T) {
	c := newCampaign(t, 1)
	c.space.Factors[light].Scale = space.Circular
	c.run(4, func(v []float64) float64 { return 3 * math.Cos(2*math.Pi*v[light]) })
	c.expect("the lower end", 0.3, 0.6, between(light, 0, 0.15))
	c.expect("the upper end", 0.3, 0.6, between(light, 0.85, 1))
}

func TestFactorsThatDetermineLabelsAreProtected(t *testing.T) {
	small := []space.LevelSet{{Factor: size, Levels: []int{0}}}
	derived := space.Derived{Name: "grade", Levels: []string{"bad", "good"}, Rules: []space.DerivedRule{{When: small, Level: 1}}}
	for note, prepare := range map[string]func(*campaign){
		"whether a sample has":  func(c *campaign) { c.labels = map[string]measure{evidence.LabelPresence: between(size, 0.3, 1)} },
		"minimise the size":     func(c *campaign) { c.labels = map[string]measure{evidence.LabelSize: value(size)} },
		"minimise the contrast": func(c *campaign) { c.labels = map[string]measure{evidence.LabelContrast: value(size)} },
		"derived label grade":   func(c *campaign) { c.space.Derived = []space.Derived{derived} },
		"":                      func(c *campaign) { c.space.Factors[size].Tilt = new(false) },
	} {
		c := newCampaign(t, 1)
		prepare(c)
		c.run(5, darkAndSmall)
		c.expect(fmt.Sprintf("the size (%s)", note), 0.48, 0.52, value(size))
		c.expect("the light", 0, 0.15, value(light))
		c.expectNote(note)

		c.space.Factors[size].Tilt = new(true)
		c.run(3, darkAndSmall)
		c.expect("the size with tilt: true", 0, 0.3, value(size))
	}
}

func TestSizeOfObjectsStillMatchesAnInteriorValue(t *testing.T) {
	c := newCampaign(t, 1)
	c.labels = map[string]measure{evidence.LabelSize: value(size)}
	c.run(5, func(v []float64) float64 { return -10 * math.Abs(v[size]-0.4) })
	c.expect("the share near the real size", 0.75, 1, between(size, 0.25, 0.55))
}

func TestViewsSpareSmallObjectsButNotTheExposure(t *testing.T) {
	c := newCampaign(t, 1)
	c.labels = map[string]measure{
		evidence.LabelSize:       func(v []float64) float64 { return v[size] / 20 },
		evidence.LabelContrast:   value(light),
		evidence.LabelBackground: value(light),
	}
	c.run(4, func(v []float64) float64 { return -5*v[light] - 10*math.Abs(v[size]-0.4) }, asView(1))
	c.expect("the share of large objects", 0.23, 0.27, between(size, 0.75, 1))
	c.expect("the light", 0, 0.2, value(light))

	if notes := roundnote.Protections(c.round.Notes, nil); len(notes) != 2 || !strings.HasPrefix(notes[0], "Factor size") {
		t.Errorf("protections: %q", notes)
	}
}

func TestWorseRealOutcomesDropAFirstStepAndHalveLaterOnes(t *testing.T) {
	for steps, want := range map[int][2]float64{1: {0.48, 0.52}, 2: {0.2, 0.33}} {
		c := newCampaign(t, 1)
		c.run(steps, darkAndSmall)

		e := &evidence.Evidence{Scores: []evidence.SampleScores{c.measured("m@2", darkAndSmall)}}
		for age, failures := range []int64{400, 300} {
			e.Append(evidence.Line{
				Codes:    slices.Repeat([]space.Code{space.Unknown}, 4),
				Age:      uint8(age),
				Source:   space.SourceTarget,
				Origin:   evidence.Real,
				Rows:     1000,
				Failures: failures,
			})
		}

		c.decide(e)
		c.expect("the light", want[0], want[1], value(light))
		c.expectNote("may be harmful")
	}
}

func TestViewsSpareFactorsOfSomeClasses(t *testing.T) {
	c := newCampaign(t, 1)
	c.space.Factors[size].When = &space.LevelSet{Factor: class, Levels: []int{1}}
	c.run(3, func(v []float64) float64 { return -5 * (v[light] + v[class]*v[size]) }, asView(1))
	c.expect("the share of large objects", 0.24, 0.26, between(size, 0.5, 1))
	c.expectNote("only some classes")
}

func TestScoresThatRiseTowardsAForbiddenLevelDoNotStallTheTilt(t *testing.T) {
	c := newCampaign(t, 1)
	c.space.Constraints = []space.Constraint{{When: []space.LevelSet{
		{Factor: class, Levels: []int{0}},
		{Factor: light, Levels: []int{0}},
	}}}
	c.run(12, darkAndSmall, asView(1))

	sampler, err := space.NewSampler(c.space, c.round)
	if err != nil {
		t.Fatal(err)
	}
	if accepted := sampler.Accepted(sample.Train, 0); accepted < 0.05 || c.round.Tilt.Steps != 12 {
		t.Errorf("%.4f of the draws are accepted after %d steps", accepted, c.round.Tilt.Steps)
	}
}

func TestWholeBinsKeepTheOddsAndDropTheShapes(t *testing.T) {
	c := newCampaign(t, 1)
	c.run(4, darkAndSmall)
	c.budget.WholeBins = true
	for _, score := range []measure{nothing, darkAndSmall} {
		c.run(1, score)
		c.expect("the light", 0.24, 0.3, value(light))
		if slices.ContainsFunc(c.round.Tilt.Factors, func(f space.TiltedFactor) bool { return f.Shape != nil }) {
			t.Error("the tilt has a shape")
		}
	}
}
