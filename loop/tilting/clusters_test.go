package tilting_test

import (
	"testing"

	"hone/tests/long"
)

// withSharedNoise adds to a score a normal term that all samples of a scenario share.
func (c *campaign) withSharedNoise(score measure) measure {
	shared := map[float64]float64{}
	return func(v []float64) float64 {
		if _, isDrawn := shared[v[idle]]; !isDrawn {
			shared[v[idle]] = c.random.NormFloat64()
		}
		return score(v) + shared[v[idle]]
	}
}

// countTilted returns how many of 30 campaigns tilt after a round of 30 scenarios with 20 samples each.
func countTilted(t *testing.T, share func(*campaign), score measure) (tilted int) {
	t.Helper()
	for seed := range uint64(30) {
		c := newCampaign(t, seed)
		share(c)
		c.run(1, c.withSharedNoise(score))
		if c.round.Tilt != nil {
			tilted++
		}
	}
	return tilted
}

func TestTheTiltCountsSamplesThatShareAScenarioAsOneGroup(t *testing.T) {
	long.Medium(t)
	for name, share := range map[string]func(*campaign){
		"blocks": func(c *campaign) { c.budget.Block = 20 },
		"sticky factors": func(c *campaign) {
			c.budget.Block = 1
			for f := light; f <= idle; f++ {
				c.space.Factors[f].Sticky = 20
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			if tilted := countTilted(t, share, prefersNothing); tilted > 1 {
				t.Errorf("%d of 30 campaigns tilt on noise", tilted)
			}
			if tilted := countTilted(t, share, prefersDarkAndSmall); tilted < 25 {
				t.Errorf("only %d of 30 campaigns tilt on scores that follow two factors", tilted)
			}
		})
	}
}
