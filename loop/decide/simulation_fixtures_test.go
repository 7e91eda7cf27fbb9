package decide

import (
	"math"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// skewedSpace returns a space of the factors a, b and so on, whose levels w, x, y and z are ever rarer.
func skewedSpace(factors int) *space.Space {
	s := &space.Space{Name: "ground", Version: 1}
	for f := range factors {
		s.Factors = append(s.Factors, looptest.Categorical(string(rune('a'+f)), "w", .5, "x", .3, "y", .15, "z", .05))
	}
	return s
}

// sliceShare is a boost in a hand-made mixture.
type sliceShare struct {
	slice space.Slice
	share float64
}

// mixtureOf returns the sampler of a mixture of a base with the given floor, and boosts.
func mixtureOf(t testing.TB, s *space.Space, floor float64, boosts ...sliceShare) *space.Sampler {
	t.Helper()
	weights := []float64{1}
	for _, boost := range boosts {
		weights[0] -= boost.share
		weights = append(weights, boost.share)
	}
	thresholds := space.Quantise(weights)

	r := &space.Round{Number: 1, Seed: 5, Base: space.BaseMarginals(s, floor), Target: space.TargetMarginals(s)}
	for i := range weights {
		c := space.Component{Domain: sample.Train, Number: i, Over: space.OverBase}
		c.Share = space.LevelMass(thresholds, i)
		if i > 0 {
			c.Slice = boosts[i-1].slice
		}
		r.Components = append(r.Components, c)
	}
	return newSampler(t, s, r)
}

// knownWorld is a small space in which every probability is known.
type knownWorld struct {
	space *space.Space
	// failureRate is the probability that the model fails on a scenario.
	failureRate func(codes []space.Code) float64
	// generated is the mixture that the campaign has drawn from.
	generated *space.Sampler
}

// exactYield returns the failure rate of a mixture, by enumeration.
func (w knownWorld) exactYield(mixture *space.Sampler) (rate float64) {
	for _, x := range looptest.Enumerate(w.space, space.BaseMarginals(w.space, 1)) {
		if possibleScenario(w.space, x.Codes) {
			rate += mixture.Density(x.Codes) * w.failureRate(x.Codes)
		}
	}
	return rate
}

// evaluationSize gives the numbers of scenarios that are evaluated.
type evaluationSize struct {
	target, mixture int
	// groupSize is the number of correlated rows of each scenario, or 0 for one row without a group.
	groupSize int
}

// evaluate returns the outcomes of independent random scenarios from the target and from the generated mixture.
func (w knownWorld) evaluate(t testing.TB, random *rand.Rand, size evaluationSize) *evidence.Evidence {
	t.Helper()
	e := &evidence.Evidence{}
	add := func(from *space.Sampler, source space.Source) {
		codes := randomScenario(t, random, from).Codes
		l := syntheticLine(int64(max(1, size.groupSize)), 0, codes...)
		l.Failures = correlatedFailures(random, l.Rows, w.failureRate(codes))
		l.Source = source
		l.Weight = evidence.MicroUnits
		if source == space.SourceMixture {
			l.Weight = importanceWeight(from, codes)
		}
		if size.groupSize > 0 {
			l.Group = uint32(e.Len() + 1)
		}
		e.Append(l)
	}

	target := mixtureOf(t, w.space, 0)
	for range size.target {
		add(target, space.SourceTarget)
	}
	for range size.mixture {
		add(w.generated, space.SourceMixture)
	}
	e.Sort()
	return e
}

// importanceWeight returns the weight of a scenario that was drawn from a mixture, in micro-units.
func importanceWeight(from *space.Sampler, codes []space.Code) int64 {
	return int64(math.Round(max(1, from.Target(codes)/from.Density(codes)*evidence.MicroUnits)))
}

// randomScenario draws a component by its share, and then a scenario at a random index.
func randomScenario(t testing.TB, random *rand.Rand, from *space.Sampler) space.Scenario {
	components := space.RoundOf(from).Components
	position := random.Uint64() & (space.Whole - 1)
	number := 0
	for position >= components[number].Share {
		position -= components[number].Share
		number++
	}

	x, err := from.Scenario(sample.Train, number, uint64(random.Uint32()>>1))
	if err != nil {
		t.Fatal(err)
	}
	return x
}

// correlatedFailures draws the failures of a group's rows. Each row copies a common outcome with probability 0.3, and
// is otherwise independent.
func correlatedFailures(random *rand.Rand, rows int64, rate float64) (failures int64) {
	commonOutcome := random.Float64() < rate
	for range rows {
		fails := commonOutcome
		isIndependent := random.Float64() >= .3
		if isIndependent {
			fails = random.Float64() < rate
		}
		if fails {
			failures++
		}
	}
	return failures
}

func mustNewOffPolicy(t rapid.TB, s *space.Space, e *evidence.Evidence, generated ...*space.Sampler) *OffPolicy {
	t.Helper()
	outcomes, err := NewOffPolicy(s, e, generated)
	if err != nil {
		t.Fatal(err)
	}
	return outcomes
}

// mustEstimate estimates the failure rate of a mixture for the first objective.
func mustEstimate(t testing.TB, outcomes *OffPolicy, mixture *space.Sampler, heldOut ...*space.Sampler) *Yield {
	t.Helper()
	y, err := outcomes.Yield(0, mixture, heldOut...)
	if err != nil {
		t.Fatal(err)
	}
	return y
}

// mustDecideViews decides a chain's round of 1,500 samples from each view of the evidence.
func mustDecideViews(t testing.TB, chain *Chain, views []*evidence.Evidence, number int) []*space.Round {
	t.Helper()
	rounds, err := chain.Decide(views, newBudget(number, 1500))
	if err != nil {
		t.Fatal(err)
	}
	return rounds
}

// intervalTally counts how often confidence intervals contain the true value.
type intervalTally struct{ hits, intervals int }

func (c *intervalTally) add(interval evidence.Interval, truth float64) {
	c.intervals++
	if interval.Lower <= truth && truth <= interval.Upper {
		c.hits++
	}
}

func (c *intervalTally) merge(other intervalTally) {
	c.hits += other.hits
	c.intervals += other.intervals
}

func (c *intervalTally) rate() float64 { return float64(c.hits) / float64(c.intervals) }
