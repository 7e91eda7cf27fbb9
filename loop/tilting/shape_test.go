package tilting_test

import (
	"math"
	"testing"

	"hone/loop/evidence"
)

// byClass is a measure in the second class, and its negation in the first. Its mean is half their difference.
func byClass(m measure) measure { return func(v []float64) float64 { return (2*v[class] - 1) * m(v) } }

// steerByViews runs four steps along a view of shape. The tone depends on the light, and matches the real images.
func (c *campaign) steerByViews(shape measure) *campaign {
	c.decide(nil)
	for range 4 {
		edges := c.noisyScores(shape)
		edges.View = "edges"
		edges.Gap = 1
		tone := c.noisyScores(scaled(10, value(light)))
		tone.View = "tone"
		c.decide(c.stored(&evidence.Evidence{Scores: []evidence.SampleScores{edges, tone}}))
	}
	return c
}

var opposedClasses = byClass(func(v []float64) float64 { return 3 * (v[size] + v[light] - 1) })

func TestRealImagesMakeClassesDifferInShapeButNotInLight(t *testing.T) {
	c := newCampaign(t, 1).steerByViews(opposedClasses)

	c.checkMean("half the difference in size", byClass(value(size)), 0.2, 0.5)
	c.checkMean("half the difference in light", byClass(value(light)), -0.04, 0.04)
}

func TestAClassThatIsInsensitiveToAFactorNarrowsItLikeTheOthers(t *testing.T) {
	deviation := func(v []float64) float64 { return math.Abs(v[size] - 0.5) }

	c := newCampaign(t, 1).steerByViews(func(v []float64) float64 { return -10 * v[class] * deviation(v) })

	c.checkMean("deviation from the best size", deviation, 0, 0.15)
	c.checkMean("half the difference in that deviation", byClass(deviation), -0.02, 0.02)
}

func TestAllClassesHaveTheSameCamera(t *testing.T) {
	c := newCampaign(t, 1)
	c.space.Factors[size].Camera = "zoom"

	c.steerByViews(opposedClasses)

	c.checkMean("half the difference in zoom", byClass(value(size)), -0.04, 0.04)
}
