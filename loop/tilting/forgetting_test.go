package tilting_test

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/space"
	"hone/tests/long"
)

const (
	year = 365
	// realDeviation is the standard deviation of the light in deployment, which is normal.
	realDeviation = 0.1
)

// newFollowingCampaign returns a campaign that follows deployment, after its first round.
func newFollowingCampaign(t *testing.T, samples uint64) *campaign {
	c := newCampaign(t, 1)
	c.policy.Floor = 0.2 // the default
	c.budget.Train = samples
	c.budget.Forget = true
	c.decide(nil)
	return c
}

// night decides a round from evidence about a deployment whose light has the given mean.
type night func(c *campaign, realMean float64)

var nights = map[string]night{
	"photographs": nightWithPhotographs,
	"usefulness":  nightWithUsefulness,
	"preference":  nightWithPreference,
}

// compareWithDeployment returns an estimate of the log ratio of the real density of the light to that in the samples.
func (c *campaign) compareWithDeployment(realMean float64) func(light float64) float64 {
	generated := c.measured("", value(light)).Values
	return func(x float64) float64 {
		neighbours := lists.Count(generated, func(other float64) bool { return math.Abs(other-x) < 0.05 })
		return -math.Pow((x-realMean)/realDeviation, 2)/2 - math.Log(1+float64(neighbours))
	}
}

// nightWithUsefulness posts noisy scores that vanish when the samples match deployment.
func nightWithUsefulness(c *campaign, realMean float64) {
	ratio := c.compareWithDeployment(realMean)
	scores := c.noisyScores(func(v []float64) float64 { return ratio(v[light]) })
	c.decide(&evidence.Evidence{Scores: []evidence.SampleScores{scores}})
}

// nightWithPhotographs compares the samples with 200 photographs. As in the gate likeness, the gap is a Mann-Whitney
// statistic, or 0 below four standard errors.
func nightWithPhotographs(c *campaign, realMean float64) {
	const photographs = 200
	ratio := c.compareWithDeployment(realMean)
	view := c.measured(evidence.Likeness, func(v []float64) float64 { return ratio(v[light]) })
	view.View = "tone"

	samples := float64(len(view.Values))
	for range photographs {
		score := ratio(realMean + realDeviation*c.random.NormFloat64())
		lower := lists.Count(view.Values, func(other float64) bool { return other < score })
		view.Gap += (2*float64(lower)/samples - 1) / photographs
	}
	if view.Gap < 4*math.Sqrt((1.0/photographs+1/samples)/3) {
		view.Gap = 0
	}

	c.budget.TiltsByLikeness = true
	c.decide(&evidence.Evidence{Scores: []evidence.SampleScores{view}})
}

// nightWithPreference posts noisy scores that never vanish: they fall with the distance from the real mean.
func nightWithPreference(c *campaign, realMean float64) {
	scores := c.noisyScores(func(v []float64) float64 { return -5 * math.Abs(v[light]-realMean) })
	c.decide(&evidence.Evidence{Scores: []evidence.SampleScores{scores}})
}

// roundsToFollow moves deployment to a mean of 0.7, and counts the rounds until the samples' mean exceeds 0.6.
func (c *campaign) roundsToFollow(next night) int {
	const limit = 50
	for rounds := 1; rounds < limit; rounds++ {
		next(c, 0.7)
		if c.mean(value(light)) > 0.6 {
			return rounds
		}
	}
	return limit
}

func checkAllBetween(t *testing.T, what string, values []float64, low, high float64) {
	t.Helper()
	least := slices.Min(values)
	greatest := slices.Max(values)
	if least < low || greatest > high {
		t.Errorf("%s: got %.3f to %.3f, want %v to %v", what, least, greatest, low, high)
	}
}

// Each bound holds in every round after the twentieth. The shares of the samples are:
//
//	range   light         without a tilt  in deployment
//	wide    0.1 to 0.5    40 %            95 %
//	narrow  0.27 to 0.33  6 %             24 %
//
// Without forgetting, a preference puts up to 96 % into the narrow range.
func TestAYearInASteadyDeploymentNeitherCollapsesNorOscillates(t *testing.T) {
	long.Large(t)
	for _, world := range []struct {
		night                         string
		samples                       uint64
		minWide, maxWide, maxInNarrow float64
	}{
		{"photographs", 200, 0.65, 0.8, 0.25},
		{"photographs", 30, 0.6, 0.9, 0.25},
		{"usefulness", 200, 0.78, 0.97, 0.4},
		{"usefulness", 30, 0.55, 0.97, 0.4},
		{"preference", 200, 0.83, 0.99, 0.7},
	} {
		t.Run(fmt.Sprintf("%s of %d samples", world.night, world.samples), func(t *testing.T) {
			c := newFollowingCampaign(t, world.samples)

			var wide, narrow, idleMeans []float64
			for c.round.Number < year {
				nights[world.night](c, 0.3)
				if c.round.Number > 20 {
					wide = append(wide, c.mean(between(light, 0.1, 0.5)))
					narrow = append(narrow, c.mean(between(light, 0.27, 0.33)))
					idleMeans = append(idleMeans, c.mean(value(idle)))
				}
			}

			checkAllBetween(t, "share of the wide range", wide, world.minWide, world.maxWide)
			checkAllBetween(t, "share of the narrow range", narrow, 0, world.maxInNarrow)
			checkAllBetween(t, "mean of a factor without an effect", idleMeans, 0.3, 0.7)
		})
	}
}

func TestAChangeInRound300IsFollowedAsFastAsOneInRound10(t *testing.T) {
	long.Large(t)
	for name, next := range nights {
		t.Run(name, func(t *testing.T) {
			delayAfter := func(round int) int {
				c := newFollowingCampaign(t, 200)
				for c.round.Number < round {
					next(c, 0.3)
				}
				return c.roundsToFollow(next)
			}

			early := delayAfter(10)
			late := delayAfter(300)

			if early > 5 || late > early+1 {
				t.Errorf("got %d rounds after round 10, and %d after round 300", early, late)
			}
		})
	}
}

// failingGenerator scores the samples that succeed. As the server does, it reports the first attempts of the last six
// rounds, if any has failed.
type failingGenerator struct {
	*campaign
	fails    measure
	attempts []evidence.SampleScores
}

func (g *failingGenerator) run(rounds int, score measure) {
	for range rounds {
		g.attempts = append(g.attempts, g.measured(evidence.FirstAttempts, func(v []float64) float64 {
			return evidence.AttemptValue(g.round.Number, g.fails(v) > 0)
		}))
		recent := evidence.SampleScores{
			Model:     evidence.FirstAttempts,
			Codes:     make([][]space.Code, len(g.space.Factors)),
			Positions: make([][]uint8, len(g.space.Factors)),
		}
		for _, attempts := range g.attempts[max(0, len(g.attempts)-6):] {
			recent = appendRows(recent, attempts)
		}

		hasFailed := func(x space.Scenario) bool { return g.fails(g.factorValues(x)) > 0 }
		g.scenarios = slices.DeleteFunc(g.scenarios, hasFailed)
		e := evidence.Evidence{Scores: []evidence.SampleScores{g.noisyScores(score)}}
		if slices.Min(recent.Values) < 0 {
			e.Labels = []evidence.SampleScores{recent}
		}
		g.decide(&e)
	}
}

// The region has 30 % of the samples without a tilt.
func TestARegionThatAlwaysFailsStaysAvoided(t *testing.T) {
	region := between(light, 0.7, 1)
	for name, next := range map[string]func(*failingGenerator){
		"the scores favour it":    func(g *failingGenerator) { g.run(1, scaled(5, value(light))) },
		"the scores say nothing":  func(g *failingGenerator) { g.run(1, prefersNothing) },
		"the scores have stopped": func(g *failingGenerator) { g.decide(nil) },
	} {
		t.Run(name, func(t *testing.T) {
			g := failingGenerator{campaign: newFollowingCampaign(t, 100), fails: region}
			g.run(3, prefersNothing)

			var shares []float64
			for range 40 {
				next(&g)
				shares = append(shares, g.mean(region))
			}

			checkAllBetween(t, "share of the region", shares, 0, 0.05)
		})
	}
}

func TestARegionReturnsGraduallyAfterTheGeneratorIsRepaired(t *testing.T) {
	region := between(light, 0.5, 1)
	g := failingGenerator{campaign: newFollowingCampaign(t, 200), fails: region}
	g.run(3, prefersNothing)
	g.checkMean("share of the failing region", region, 0, 0.05)

	g.fails = prefersNothing
	g.run(40, prefersNothing)

	g.checkMean("share of the repaired region", region, 0.3, 0.55)
}

// The objects alone judge their size, so a step along a view of whole images must not undo their match.
func TestAFactorThatMatchesTheLabelledObjectsKeepsItsOdds(t *testing.T) {
	c := newFollowingCampaign(t, 600)
	c.budget.TiltsByLikeness = true
	labels := []evidence.SampleScores{c.measured(evidence.LabelSize, value(size))}
	compare := func(objectScore measure) {
		objects := c.noisyScores(objectScore)
		objects.Model = evidence.LabelledObjects
		view := c.noisyScores(scaled(5, value(light)))
		asView(0.5)(&view)
		c.decide(&evidence.Evidence{Scores: []evidence.SampleScores{objects, view}, Labels: labels})
	}
	compare(scaled(5, value(size)))
	matched := c.mean(value(size))
	c.checkMean("mean size after a step", value(size), 0.65, 1)

	for range 4 {
		compare(prefersNothing)
	}

	c.checkMean("mean size", value(size), matched-0.02, matched+0.02)
}
