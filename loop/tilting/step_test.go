package tilting_test

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/tests/long"
)

// The light of the real examples is normal, with a mean of 0.3 and a standard deviation of 0.06.
func TestTheTiltConvergesToTheRealDistributionInsideABin(t *testing.T) {
	for seed := range uint64(3) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			c := newCampaign(t, seed)
			c.decide(nil)

			for step := 1; step <= 16; step++ {
				c.run(1, logDensityRatio(c.measured("", value(light)).Values))
				if step >= 10 {
					c.checkMean("share within two standard deviations", between(light, 0.18, 0.42), 0.85, 0.995)
					c.checkMean("share within half of one", between(light, 0.27, 0.33), 0.25, 0.55)
				}
			}

			c.checkMean("mean of a factor without an effect", value(idle), 0.42, 0.58)
			c.checkMean("share of a class", value(class), 0.5, 0.5)
		})
	}
}

// logDensityRatio compares the density of a sample's light in the real examples with that in the generated samples.
func logDensityRatio(generated []float64) measure {
	return func(v []float64) float64 {
		neighbours := lists.Count(generated, func(other float64) bool { return math.Abs(other-v[light]) < 0.02 })
		return -math.Pow((v[light]-0.3)/0.06, 2)/2 - math.Log(float64(neighbours))
	}
}

func TestMeaninglessScoresRarelyCauseATiltInTenRounds(t *testing.T) {
	long.Medium(t)
	tilted := 0
	for seed := range uint64(30) {
		c := newCampaign(t, seed)
		c.budget.Train = 200
		c.run(10, prefersNothing)
		if c.round.Tilt != nil {
			tilted++
		}
	}

	if tilted > 2 {
		t.Errorf("got %d tilted campaigns of 30, want at most 2", tilted)
	}
}

// afterTwoSteps returns a campaign that is tilted towards dark and small samples, and its tilt.
func afterTwoSteps(t *testing.T) (*campaign, *space.Tilt) {
	t.Helper()
	c := newCampaign(t, 1)
	c.run(2, prefersDarkAndSmall)
	if c.round.Tilt == nil || c.round.Tilt.Steps != 2 {
		t.Fatalf("got tilt %+v, want one of two steps", c.round.Tilt)
	}
	return c, c.round.Tilt
}

func (c *campaign) checkTilt(want *space.Tilt) {
	c.t.Helper()
	if !reflect.DeepEqual(c.round.Tilt, want) {
		c.t.Errorf("got tilt %+v, want %+v", c.round.Tilt, want)
	}
}

func TestTheTiltStaysWithoutEvidence(t *testing.T) {
	c, before := afterTwoSteps(t)

	c.decide(nil)

	c.checkTilt(before)
}

func TestUninformativeScoresLeaveTheTiltUnchangedWithANote(t *testing.T) {
	type scores = evidence.SampleScores
	for name, next := range map[string]struct {
		score measure
		edit  scoreEdit
		note  string
	}{
		"noise":                {prefersNothing, func(*scores) {}, "no better than chance"},
		"equal scores":         {prefersNothing, func(s *scores) { clear(s.Values) }, "are equal"},
		"stale scores":         {prefersDarkAndSmall, func(s *scores) { s.Age = 1 }, "are stale"},
		"a view without a gap": {prefersDarkAndSmall, asView(0), "do not differ significantly"},
	} {
		t.Run(name, func(t *testing.T) {
			c, before := afterTwoSteps(t)

			c.run(1, next.score, next.edit)

			c.checkTilt(before)
			c.checkNote(next.note)
		})
	}
}

func TestTheStepOfAViewShrinksWithItsGap(t *testing.T) {
	for name, view := range map[string]struct{ gap, low, high float64 }{
		"a wide gap":   {1, 0.2, 0.35},
		"a narrow gap": {0.3, 0.45, 0.49},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCampaign(t, 1)

			c.run(1, prefersDarkAndSmall, asView(view.gap))

			c.checkMean("mean light", value(light), view.low, view.high)
		})
	}
}

// The labels show which factor is the class. It keeps its shares, although one class scores higher.
func TestEachClassGetsItsOwnRangeEvenWithoutQuotaBy(t *testing.T) {
	c := newCampaign(t, 1)
	c.budget.QuotaBy = ""
	c.labels = map[string]measure{evidence.LabelClass: value(class)}
	distance := func(v []float64) float64 { return math.Abs(v[light] - 0.2 - 0.6*v[class]) }

	c.run(5, func(v []float64) float64 { return 5*v[class] - 10*distance(v) })

	c.checkMean("mean distance from the best light of the class", distance, 0, 0.13)
	c.checkMean("share of a class", value(class), 0.48, 0.52)
}

func TestACircularFactorConcentratesOnBothSidesOfItsEnds(t *testing.T) {
	c := newCampaign(t, 1)
	c.space.Factors[light].Scale = space.Circular

	c.run(4, func(v []float64) float64 { return 3 * math.Cos(2*math.Pi*v[light]) })

	c.checkMean("share of the lower end", between(light, 0, 0.15), 0.3, 0.6)
	c.checkMean("share of the upper end", between(light, 0.85, 1), 0.3, 0.6)
}

func TestWorseRealOutcomesDropAFirstStepAndHalveLaterOnes(t *testing.T) {
	for name, tilt := range map[string]struct {
		steps     int
		low, high float64
	}{
		"one step is dropped":  {1, 0.48, 0.52},
		"two steps are halved": {2, 0.2, 0.33},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCampaign(t, 1)
			c.run(tilt.steps, prefersDarkAndSmall)
			e := &evidence.Evidence{Scores: []evidence.SampleScores{c.measured("m@2", prefersDarkAndSmall)}}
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

			c.checkMean("mean light", value(light), tilt.low, tilt.high)
			c.checkNote("may be harmful")
		})
	}
}

// No sample corrects the odds of a forbidden level, so they could grow until almost every draw is rejected.
func TestScoresThatRiseTowardsAForbiddenLevelDoNotStallTheTilt(t *testing.T) {
	c := newCampaign(t, 1)
	c.space.Constraints = []space.Constraint{{When: []space.LevelSet{
		{Factor: class, Levels: []int{0}},
		{Factor: light, Levels: []int{0}},
	}}}

	c.run(12, prefersDarkAndSmall, asView(1))

	if got := c.round.Tilt.Steps; got != 12 {
		t.Errorf("got %d steps, want 12", got)
	}
	if got := c.sampler().Accepted(sample.Train, 0); got < 0.05 {
		t.Errorf("got an acceptance rate of %.4f, want at least 0.05", got)
	}
}

func TestAPolicyScalesTheTilt(t *testing.T) {
	meanLight := func(strength *float64) float64 {
		c := newCampaign(t, 1)
		c.policy.TiltStrength = strength
		c.decide(nil)
		c.run(3, prefersDarkAndSmall)
		values := c.measured("", value(light)).Values
		return lists.Sum(values) / float64(len(values))
	}

	means := lists.Map([]*float64{new(3.0), nil, new(0.3), new(0.0)}, meanLight)

	isAscending := means[0] < means[1] && means[1] < means[2] && means[2] < means[3]
	if !isAscending || math.Abs(means[3]-0.5) > 0.02 {
		t.Errorf("got the means %v from the strongest tilt to none; want them to rise to 0.5", means)
	}
}
