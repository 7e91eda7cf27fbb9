package outcomemodel_test

import (
	"bytes"
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/api/spec"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/tests/long"
)

// These tests parse their policies, because an objective changes the defaults of other keys.

// squareSpace has x and y from 0 to 1, and an ordinal size. y has only one bin.
const squareSpace = `{name: s, factors: [
	{name: x, edges: [0, 0.25, 0.5, 0.75, 1]},
	{name: y, edges: [0, 1]},
	{name: size, kind: ordinal, levels: [s, m, l, xl]}]}`

// Levels of size.
const (
	smallest = 0
	largest  = 3
)

// noSpread is the spread of a sample that was measured only once.
const noSpread = -1

// point is a training sample in squareSpace.
type point struct {
	loop.Scenario
	x, y, weight float64
}

func (p point) size() loop.Code { return p.Codes[2] }

// model returns the loss or mean reward on a sample, and the standard deviation of its rollouts.
type model func(point) (value, spread float64)

// campaign is a campaign in squareSpace.
type campaign struct {
	t      *testing.T
	space  loop.Space
	policy decide.Policy
	budget space.Budget
	// evidence is what the next round is decided from.
	evidence loop.Evidence
	// round is the latest round, and points are its samples.
	round  *loop.Round
	points []point
}

// newCampaign decides the first round of a policy with the given keys.
func newCampaign(t *testing.T, policyKeys string, samples uint64) *campaign {
	t.Helper()
	s, err := spec.ParseSpace([]byte(squareSpace))
	if err != nil {
		t.Fatal(err)
	}
	p, err := spec.ParsePolicy([]byte("{name: p, " + policyKeys + "}"))
	if err != nil {
		t.Fatal(err)
	}

	c := &campaign{t: t, space: s, policy: p}
	c.budget = space.Budget{
		Campaign:       "c",
		Train:          samples,
		KroneckerStart: 1,
	}
	c.decide()
	return c
}

// decide decides the next round, twice (I4), and draws its samples.
func (c *campaign) decide() {
	c.t.Helper()
	c.budget.Number++
	decideOnce := func() *loop.Round {
		round, err := decide.Decide(&c.space, &c.policy, c.round, &c.evidence, c.budget, 7)
		if err != nil {
			c.t.Fatal(err)
		}
		return &round
	}

	round := decideOnce()
	if !bytes.Equal(round.Canonical(), decideOnce().Canonical()) {
		c.t.Fatalf("round %d differs when it is decided again", round.Number)
	}

	c.round = round
	c.budget.KroneckerStart += c.budget.Train
	c.points = c.drawPoints()
}

func (c *campaign) drawPoints() (points []point) {
	c.t.Helper()
	sampler, err := space.NewSampler(&c.space, c.round)
	if err != nil {
		c.t.Fatal(err)
	}

	for _, component := range c.round.Components {
		for index := range component.Quota {
			scenario, err := sampler.Scenario(sample.Train, component.Number, index)
			if err != nil {
				c.t.Fatal(err)
			}
			p := point{Scenario: scenario, weight: sampler.ScenarioWeight(sample.Train, component.Number, scenario)}
			p.x, _ = c.space.Value(0, scenario)
			p.y, _ = c.space.Value(1, scenario)
			points = append(points, p)
		}
	}
	return points
}

// measureAndDecide adds the model's results on the latest samples to the evidence, and decides the next round.
func (c *campaign) measureAndDecide(m model) {
	c.t.Helper()
	const ageColumn = 3 // after the value, the spread and the importance weight
	columns := make([]evidence.SampleScores, evidence.MeasuredColumns)
	for i := range columns {
		columns[i] = evidence.SampleScores{
			Model:     cmp.Or(c.policy.Objective, evidence.UnseenFailures),
			View:      evidence.Measured,
			Codes:     make([][]loop.Code, 3),
			Positions: make([][]uint8, 3),
		}
	}

	for _, p := range c.points {
		value, spread := m(p)
		for i, v := range []float64{value, spread, p.weight, 0} {
			columns[i].Values = append(columns[i].Values, v)
			for f, code := range p.Codes {
				columns[i].Codes[f] = append(columns[i].Codes[f], code)
				columns[i].Positions[f] = append(columns[i].Positions[f], evidence.Position(p.Fractions[f]))
			}
		}
	}

	// Earlier measurements stay in the evidence, one round older.
	for i, older := range c.evidence.Scores {
		for _, v := range older.Values {
			if i == ageColumn {
				v++
			}
			columns[i].Values = append(columns[i].Values, v)
		}
		for f := range older.Codes {
			columns[i].Codes[f] = append(columns[i].Codes[f], older.Codes[f]...)
			columns[i].Positions[f] = append(columns[i].Positions[f], older.Positions[f]...)
		}
	}

	c.evidence.Scores = columns
	c.decide()
}

// checkShare checks the fraction of the latest round's samples that lie in a region.
func (c *campaign) checkShare(region string, low, high float64, isInside func(point) bool) {
	c.t.Helper()
	got := float64(lists.Count(c.points, isInside)) / float64(len(c.points))
	if !(low <= got && got <= high) {
		c.t.Errorf("share of %s in round %d: got %.2f, want %v to %v", region, c.round.Number, got, low, high)
	}
}

// rollouts returns the mean and spread of n rewards, each of which is 1 with a probability and otherwise 0.
func rollouts(random *rand.Rand, n int, probability float64) (mean, spread float64) {
	for range n {
		if random.Float64() < probability {
			mean += 1 / float64(n)
		}
	}
	if n == 1 {
		return mean, noSpread
	}
	return mean, math.Sqrt(mean * (1 - mean))
}

func lossFallsWithY(p point) (loss, spread float64) { return math.Exp(-4 * p.y), noSpread }

func TestRewardFocusesOnTheRegionWhereRolloutsDisagree(t *testing.T) {
	for name, rewards := range map[string]struct {
		rollouts      int
		scale, offset float64
	}{
		"binary rewards": {8, 1, 0},
		"graded rewards": {8, 40, -100},
		"one rollout":    {1, 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCampaign(t, "objective: reward", 1000)
			random := rand.New(rand.NewPCG(1, 2))

			c.measureAndDecide(func(p point) (float64, float64) {
				mean, spread := rollouts(random, rewards.rollouts, 1/(1+math.Exp(25*(p.x+p.y-1))))
				return mean*rewards.scale + rewards.offset, spread * rewards.scale
			})

			// No single factor describes the diagonal, which is 28% of the space.
			c.checkShare("the diagonal", 0.6, 1, func(p point) bool { return math.Abs(p.x+p.y-1) < 0.15 })
			looptest.CheckNote(t, c.round, "is done", "x=[0,")
			looptest.CheckNote(t, c.round, "cannot learn yet", ",1)")
			looptest.CheckNote(t, c.round, "is learning")
		})
	}
}

func TestRewardPrefersRareSuccessesToRareFailures(t *testing.T) {
	c := newCampaign(t, "objective: reward", 400)
	isHard := func(p point) bool { return p.x >= 0.5 }

	c.measureAndDecide(func(p point) (float64, float64) {
		if isHard(p) {
			return 0.2, 0.4
		}
		return 0.8, 0.4
	})

	c.checkShare("the hard half", 0.8, 1, isHard)
}

func TestRewardDoesNotFocusOnRolloutsThatDisagreeOnlyByChance(t *testing.T) {
	long.Medium(t)
	c := newCampaign(t, "objective: reward", 600)
	random := rand.New(rand.NewPCG(3, 4))
	isNoisy := func(p point) bool { return p.x >= 0.75 }

	for round := 1; round <= 6; round++ {
		c.measureAndDecide(func(p point) (float64, float64) {
			if isNoisy(p) {
				return rollouts(random, 8, 0.5)
			}
			return rollouts(random, 8, 1/(1+math.Exp(20*(p.y-0.1*float64(round)))))
		})
	}

	c.checkShare("the noisy quarter", 0, 0.35, isNoisy)
}

func TestTailSteersByAsFewAsTwentyLosses(t *testing.T) {
	c := newCampaign(t, "objective: tail", 20)
	c.budget.Train = 1000

	c.measureAndDecide(lossFallsWithY)

	c.checkShare("the worst quarter", 0.4, 0.95, func(p point) bool { return p.y < 0.25 })
}

func TestTailDependsOnlyOnTheOrderOfLosses(t *testing.T) {
	xAfter := func(transform func(float64) float64) []float64 {
		c := newCampaign(t, "objective: tail", 200)
		c.measureAndDecide(func(p point) (float64, float64) { return transform(p.x + p.y), noSpread })
		return lists.Map(c.points, func(p point) float64 { return p.x })
	}
	want := xAfter(func(loss float64) float64 { return loss })

	for name, transform := range map[string]func(float64) float64{
		"logarithm": math.Log,
		"square":    func(loss float64) float64 { return loss * loss },
	} {
		if !slices.Equal(xAfter(transform), want) {
			t.Errorf("the %s of the losses gives other samples", name)
		}
	}
}

func TestTailKeepsSamplingEasyScenarios(t *testing.T) {
	c := newCampaign(t, "objective: tail", 1000)

	c.measureAndDecide(lossFallsWithY)

	c.checkShare("the best half", 0.22, 0.35, func(p point) bool { return p.y > 0.5 })
}

func TestTailDoesNotFocusOnLossesThatNeverFall(t *testing.T) {
	long.Medium(t)
	c := newCampaign(t, "objective: tail", 600)
	random := rand.New(rand.NewPCG(3, 4))
	isNoisy := func(p point) bool { return p.x >= 0.75 }

	for round := 1; round <= 6; round++ {
		c.measureAndDecide(func(p point) (float64, float64) {
			if isNoisy(p) {
				return 5 * random.ExpFloat64(), noSpread
			}
			return (0.2 + p.y) * random.ExpFloat64() / float64(round), noSpread
		})
	}

	c.checkShare("the noisy quarter", 0, 0.35, isNoisy)
}

func TestTailRecognisesANoisyLevelInSmallRounds(t *testing.T) {
	long.Medium(t)
	c := newCampaign(t, "objective: tail", 150)
	random := rand.New(rand.NewPCG(5, 6))
	isNoisy := func(p point) bool { return p.size() == largest }

	for round := 1; round <= 6; round++ {
		c.measureAndDecide(func(p point) (float64, float64) {
			if isNoisy(p) {
				return 4 * random.Float64(), noSpread
			}
			return (0.05 + p.y) / float64(round), noSpread
		})
	}

	c.checkShare("the noisy quarter", 0, 0.3, isNoisy)
	looptest.CheckNote(t, c.round, "cannot learn yet", "size=xl")
}

func TestImportanceWeightsUndoTheFocus(t *testing.T) {
	const samples = 10_000
	for name, quotaBy := range map[string]string{"no quota_by": "", "quota_by size": "size"} {
		t.Run(name, func(t *testing.T) {
			c := newCampaign(t, "objective: tail", 200)
			c.budget.Train = samples
			c.budget.QuotaBy = quotaBy

			c.measureAndDecide(lossFallsWithY)

			meanWeight := lists.SumOf(c.points, func(p point) float64 { return p.weight }) / samples
			meanY := lists.SumOf(c.points, func(p point) float64 { return p.weight * p.y }) / samples
			if math.Abs(meanWeight-1) > 0.04 {
				t.Errorf("mean weight: got %v, want 1", meanWeight)
			}
			if math.Abs(meanY-0.5) > 0.03 {
				t.Errorf("weighted mean of y: got %v, want 0.5", meanY)
			}
		})
	}
}

func TestTheFocusObeysPinsAndBans(t *testing.T) {
	c := newCampaign(t, "objective: tail, bans: [{slice: {size: xl}}], pins: [{slice: {size: s}, share: 0.3}]", 1000)
	lossRisesWithSize := func(p point) (float64, float64) { return math.Pow(3, float64(p.size())), noSpread }

	c.measureAndDecide(lossRisesWithSize)

	c.checkShare("the banned level", 0, 0.25, func(p point) bool { return p.size() == largest })
	c.checkShare("the pinned level", 0.3, 0.5, func(p point) bool { return p.size() == smallest })
}

// forEachObjective runs a test on a campaign of each objective that has a focus.
func forEachObjective(t *testing.T, test func(*testing.T, *campaign)) {
	for _, objective := range []string{"tail", "reward"} {
		t.Run(objective, func(t *testing.T) { test(t, newCampaign(t, "objective: "+objective, 50)) })
	}
}

func TestARoundWithoutMeasurementsSaysHowToPostThem(t *testing.T) {
	forEachObjective(t, func(t *testing.T, c *campaign) {
		c.decide()

		looptest.CheckNote(t, c.round, "unseen: true")
	})
}

func TestARoundSaysThatEqualMeasurementsCannotSteerIt(t *testing.T) {
	forEachObjective(t, func(t *testing.T, c *campaign) {
		c.measureAndDecide(func(point) (float64, float64) { return 0, 0 })

		looptest.CheckNote(t, c.round, "are equal")
	})
}

const easyToHard = "curriculum: {schedule: easy-to-hard, rounds: 100}"

func TestEasyToHardStartsWithTheEasiestLevel(t *testing.T) {
	c := newCampaign(t, easyToHard, 1000)

	c.checkShare("the easiest level", 0.7, 0.8, func(p point) bool { return p.size() == smallest })
}

func TestEasyToHardAdmitsTheNextLevelOnceTheModelMastersTheLast(t *testing.T) {
	c := newCampaign(t, easyToHard, 1000)

	for mastered, hardestAdmitted := range []string{"size=s.", "size=m.", "size=l."} {
		c.evidence = outcomesBySize(mastered)
		c.decide()

		looptest.CheckNote(t, c.round, hardestAdmitted)
	}
}

// outcomesBySize returns the outcomes of a model that has mastered the given number of sizes, from the smallest.
func outcomesBySize(mastered int) (e loop.Evidence) {
	for level := range 4 {
		line := evidence.Line{
			Codes:  []loop.Code{0, 0, loop.Code(level)},
			Rows:   20,
			Weight: evidence.MicroUnits,
			Source: space.SourceMixture,
			Origin: evidence.Synthetic,
		}
		if level >= mastered {
			line.Failures = 15
		}
		e.Append(line)
	}
	return e
}
