package tilting_test

import (
	"strings"
	"testing"

	"hone/loop/evidence"
)

// runFailing decides rounds by a score plus noise, while samples fail with a probability that depends on their values.
func (c *campaign) runFailing(rounds int, score, probability measure) {
	c.t.Helper()
	c.decide(nil)

	// attempts collects the rows of all rounds.
	var attempts evidence.SampleScores
	for range rounds {
		latest := c.measured(evidence.FirstAttempts, func(v []float64) float64 {
			return evidence.AttemptValue(c.round.Number, c.random.Float64() < probability(v))
		})
		for f := range attempts.Codes {
			latest.Codes[f] = append(latest.Codes[f], attempts.Codes[f]...)
			latest.Positions[f] = append(latest.Positions[f], attempts.Positions[f]...)
		}
		latest.Values = append(latest.Values, attempts.Values...)
		attempts = latest

		scores := c.measured("m@1", func(v []float64) float64 { return score(v) + c.random.NormFloat64() })
		e := evidence.Evidence{Scores: []evidence.SampleScores{scores}, Labels: []evidence.SampleScores{attempts}}
		stored, err := evidence.DecodeEvidence(e.Encode())
		if err != nil {
			c.t.Fatal(err)
		}
		c.decide(&stored)
	}
}

func (c *campaign) expectOnlyTilted(factor int) {
	c.t.Helper()
	if t := c.round.Tilt; t == nil || len(t.Factors) != 1 || t.Factors[0].Factor != factor {
		c.t.Errorf("only factor %d should be tilted: %+v", factor, t)
	}
}

// failureNotes counts the latest round's notes on regions that fail.
func (c *campaign) failureNotes() int {
	return strings.Count(strings.Join(c.round.Notes, " "), "at their first attempt")
}

func times(k float64, m measure) measure { return func(v []float64) float64 { return k * m(v) } }

func TestTiltAvoidsARegionThatFails(t *testing.T) {
	for name, c := range map[string]struct {
		region      measure
		probability float64
		score       measure
	}{
		"above a threshold inside a bin":  {between(light, .7, 1), 1, nothing},
		"in the middle of the range":      {between(light, .4, .6), 1, nothing},
		"at random":                       {between(light, .7, 1), .6, nothing},
		"although the scores point there": {between(light, .7, 1), 1, times(5, value(light))},
	} {
		t.Run(name, func(t *testing.T) {
			run := newCampaign(t, 1)
			run.runFailing(2, c.score, times(c.probability, c.region))

			run.expect("the region's share", 0, .04, c.region)
			run.expect("the share of a class", .5, .5, value(class))
			run.expectOnlyTilted(light)
			run.expectNote("The tilt lowers its share.")
		})
	}
}

func TestTiltAvoidsALevelThatFails(t *testing.T) {
	c := newCampaign(t, 1)
	c.budget.QuotaBy = ""
	c.space.Factors[class].Tilt = new(true)
	c.runFailing(1, nothing, value(class))

	c.expect("the level's share", 0, .02, value(class))
	c.expectOnlyTilted(class)
}

func TestFailuresDoNotMoveQuotasOrFixedFactors(t *testing.T) {
	for name, probability := range map[string]measure{"a class": value(class), "tilt: false": between(size, .7, 1)} {
		c := newCampaign(t, 1)
		c.space.Factors[size].Tilt = new(false)
		c.runFailing(2, nothing, probability)

		if c.round.Tilt != nil {
			t.Errorf("%s: the round is tilted: %+v", name, c.round.Tilt)
		}
		c.expectNote("its share stays")
	}
}

func TestFailuresThatIgnoreTheScenarioAreNotAvoided(t *testing.T) {
	for seed := range uint64(10) {
		steady := newCampaign(t, seed)
		steady.runFailing(3, nothing, func([]float64) float64 { return .3 })

		// The scores narrow the later rounds, so the outage coincides with the values that only round 1 has.
		outage := newCampaign(t, seed)
		outage.runFailing(3, darkAndSmall, func([]float64) float64 {
			if outage.round.Number == 1 {
				return .7
			}
			return .02
		})

		if steady.failureNotes()+outage.failureNotes() > 0 {
			t.Errorf("seed %d: %q, %q", seed, steady.round.Notes, outage.round.Notes)
		}
	}
}
