package tilting_test

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"gonum.org/v1/gonum/stat"

	"hone/internal/lists"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// The factors of the tests' space. The class has two levels, and the others range from 0 to 1 in two bins, so that the
// mean of each is 0.5 without a tilt.
const (
	class = iota
	light
	size
	idle // has no effect on any score
)

// measure is a function of a sample's factor values.
type measure func(values []float64) float64

func value(factor int) measure { return func(v []float64) float64 { return v[factor] } }

// between is 1 if a factor's value lies in [low, high), and otherwise 0. Its mean is the share of that range.
func between(factor int, low, high float64) measure {
	return func(v []float64) float64 {
		if v[factor] >= low && v[factor] < high {
			return 1
		}
		return 0
	}
}

func scaled(k float64, m measure) measure { return func(v []float64) float64 { return k * m(v) } }

func prefersNothing([]float64) float64 { return 0 }

func prefersDarkAndSmall(v []float64) float64 { return -5 * (v[light] + v[size]) }

// scoreEdit changes a round's scores before the decision.
type scoreEdit func(*evidence.SampleScores)

// asView turns scores into a view: a comparison with real images, from which the samples differ by the gap.
func asView(gap float64) scoreEdit {
	return func(s *evidence.SampleScores) {
		s.View = "tone"
		s.Gap = gap
	}
}

// campaign runs rounds through the real decision, sampler and encoding of evidence.
type campaign struct {
	t      *testing.T
	space  *space.Space
	policy decide.Policy
	budget space.Budget
	random *rand.Rand
	// labels gives the properties of the samples' labels, by their names.
	labels map[string]measure

	// round is the latest round, and scenarios are those of its samples.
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
		budget: space.Budget{Campaign: "c", Train: 600, QuotaBy: "class"},
		random: rand.New(rand.NewPCG(seed, 1)),
	}
	c.policy.Name = "p"
	c.policy.Floor = 0.03
	return c
}

// decide decides the next round and draws its scenarios.
func (c *campaign) decide(e *evidence.Evidence) {
	c.t.Helper()
	c.budget.Number++
	round, err := decide.Decide(c.space, &c.policy, c.round, e, c.budget, c.random.Uint64())
	if err != nil {
		c.t.Fatal(err)
	}
	c.round = &round

	sampler := c.sampler()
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

func (c *campaign) sampler() *space.Sampler {
	c.t.Helper()
	sampler, err := space.NewSampler(c.space, c.round)
	if err != nil {
		c.t.Fatal(err)
	}
	return sampler
}

// run decides one round for each step, from noisy scores of the previous round's samples. A new campaign first decides
// a round without evidence.
func (c *campaign) run(steps int, score measure, edits ...scoreEdit) {
	c.t.Helper()
	if c.round == nil {
		c.decide(nil)
	}
	var e evidence.Evidence
	for property, m := range c.labels {
		e.Labels = append(e.Labels, c.measured(property, m))
	}

	for range steps {
		scores := c.noisyScores(score)
		for _, edit := range edits {
			edit(&scores)
		}
		e.Scores = []evidence.SampleScores{scores}

		stored := c.stored(&e)
		if !reflect.DeepEqual(stored.Scores, e.Scores) || !reflect.DeepEqual(stored.Labels, e.Labels) {
			c.t.Fatal("the scores or labels do not survive their encoding")
		}
		c.decide(stored)
	}
}

// stored encodes and decodes evidence.
func (c *campaign) stored(e *evidence.Evidence) *evidence.Evidence {
	c.t.Helper()
	decoded, err := evidence.DecodeEvidence(e.Encode())
	if err != nil {
		c.t.Fatal(err)
	}
	return &decoded
}

// noisyScores scores the latest round's samples, with standard normal noise.
func (c *campaign) noisyScores(score measure) evidence.SampleScores {
	return c.measured("m@1", func(v []float64) float64 { return score(v) + c.random.NormFloat64() })
}

// measured applies a measure to the latest round's samples.
func (c *campaign) measured(name string, m measure) evidence.SampleScores {
	s := evidence.SampleScores{Model: name, Scored: int64(len(c.scenarios))}
	s.Values = lists.Map(c.scenarios, func(x space.Scenario) float64 { return m(c.factorValues(x)) })
	for f := range c.space.Factors {
		codes := lists.Map(c.scenarios, func(x space.Scenario) space.Code { return x.Codes[f] })
		positions := lists.Map(c.scenarios, func(x space.Scenario) uint8 { return evidence.Position(x.Fractions[f]) })
		s.Codes = append(s.Codes, codes)
		s.Positions = append(s.Positions, positions)
	}
	s.Sort()
	return s
}

// factorValues returns the number of each numeric factor, and the code of each other factor.
func (c *campaign) factorValues(x space.Scenario) []float64 {
	return lists.Tabulate(len(x.Codes), func(f int) float64 {
		if number, numeric := c.space.Factors[f].Value(x.Codes[f], x.Fractions[f]); numeric {
			return number
		}
		return float64(x.Codes[f])
	})
}

// mean returns the mean of a measure over the latest round's samples.
func (c *campaign) mean(m measure) float64 { return stat.Mean(c.measured("", m).Values, nil) }

// checkMean checks that mean.
func (c *campaign) checkMean(what string, m measure, low, high float64) {
	c.t.Helper()
	got := c.mean(m)
	if !(low <= got && got <= high) {
		c.t.Errorf("%s in round %d: got %.3f, want %v to %v", what, c.round.Number, got, low, high)
	}
}

// notesWith returns the latest round's notes that contain the text: for "", every note. No other test code reads
// Round.Notes.
func (c *campaign) notesWith(text string) []string {
	return lists.Filter(c.round.Notes, func(note string) bool { return strings.Contains(note, text) })
}

func (c *campaign) checkNote(text string) {
	c.t.Helper()
	if len(c.notesWith(text)) == 0 {
		c.t.Errorf("got notes %q, want one with %q", c.notesWith(""), text)
	}
}

func (c *campaign) checkNoNote(text string) {
	c.t.Helper()
	if got := c.notesWith(text); len(got) > 0 {
		c.t.Errorf("got notes %q, want none with %q", got, text)
	}
}
