package tilting_test

import (
	"fmt"
	"testing"

	"hone/loop/evidence"
)

// failureNote is part of every note on a region in which samples fail.
const failureNote = "at their first attempt"

// runWithFailures is run for a new campaign whose samples fail with a probability that depends on their values.
func (c *campaign) runWithFailures(steps int, score, failureRate measure) {
	c.t.Helper()
	c.decide(nil)

	var allAttempts evidence.SampleScores
	for range steps {
		attempts := c.measured(evidence.FirstAttempts, func(v []float64) float64 {
			failed := c.random.Float64() < failureRate(v)
			return evidence.AttemptValue(c.round.Number, failed)
		})
		allAttempts = appendRows(attempts, allAttempts)

		c.decide(c.stored(&evidence.Evidence{
			Scores: []evidence.SampleScores{c.noisyScores(score)},
			Labels: []evidence.SampleScores{allAttempts},
		}))
	}
}

func appendRows(s, more evidence.SampleScores) evidence.SampleScores {
	for f := range more.Codes {
		s.Codes[f] = append(s.Codes[f], more.Codes[f]...)
		s.Positions[f] = append(s.Positions[f], more.Positions[f]...)
	}
	s.Values = append(s.Values, more.Values...)
	return s
}

func (c *campaign) checkOnlyTilted(factor int) {
	c.t.Helper()
	tilt := c.round.Tilt
	if tilt == nil || len(tilt.Factors) != 1 || tilt.Factors[0].Factor != factor {
		c.t.Errorf("got tilt %+v, want one of factor %d alone", tilt, factor)
	}
}

func TestTheTiltAvoidsARegionInWhichSamplesFail(t *testing.T) {
	for name, failing := range map[string]struct {
		region measure
		rate   float64
		score  measure
	}{
		"above a threshold inside a bin": {between(light, .7, 1), 1, prefersNothing},
		"in the middle of the range":     {between(light, .4, .6), 1, prefersNothing},
		"only some of its samples fail":  {between(light, .7, 1), .6, prefersNothing},
		"although the scores favour it":  {between(light, .7, 1), 1, scaled(5, value(light))},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCampaign(t, 1)

			c.runWithFailures(2, failing.score, scaled(failing.rate, failing.region))

			c.checkMean("share of the region", failing.region, 0, .04)
			c.checkMean("share of a class", value(class), .5, .5)
			c.checkOnlyTilted(light)
			c.checkNote("The tilt lowers its share.")
		})
	}
}

func TestTheTiltAvoidsALevelInWhichSamplesFail(t *testing.T) {
	c := newCampaign(t, 1)
	c.budget.QuotaBy = ""
	c.space.Factors[class].Tilt = new(true)

	c.runWithFailures(1, prefersNothing, value(class))

	c.checkMean("share of the level", value(class), 0, .02)
	c.checkOnlyTilted(class)
}

func TestFailuresDoNotTiltAFactorWhoseSharesAreFixed(t *testing.T) {
	for name, failureRate := range map[string]measure{
		"by quota_by":    value(class),
		"by tilt: false": between(size, .7, 1),
	} {
		t.Run(name, func(t *testing.T) {
			c := newCampaign(t, 1)
			c.space.Factors[size].Tilt = new(false)

			c.runWithFailures(2, prefersNothing, failureRate)

			c.checkTilt(nil)
			c.checkNote("its share stays")
		})
	}
}

func TestFailuresAtAConstantRateAreNotBlamedOnARegion(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			c := newCampaign(t, seed)

			c.runWithFailures(3, prefersNothing, func([]float64) float64 { return .3 })

			c.checkNoNote(failureNote)
		})
	}
}

// The scores narrow the later rounds, so the outage coincides with the values that only round 1 has.
func TestAnOutageInOneRoundIsNotBlamedOnARegion(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			c := newCampaign(t, seed)
			outageInRound1 := func([]float64) float64 {
				if c.round.Number == 1 {
					return .7
				}
				return .02
			}

			c.runWithFailures(3, prefersDarkAndSmall, outageInRound1)

			c.checkNoNote(failureNote)
		})
	}
}
