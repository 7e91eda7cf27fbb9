package outcomemodel_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
	"hone/tests/long"
)

// newTestedCampaign returns a campaign in rounds of 200 that follows failures on unseen samples.
func newTestedCampaign(t *testing.T, policyKeys string) *campaign {
	t.Helper()
	c := newCampaign(t, policyKeys, 200)
	return c
}

// failsAt returns a model that fails at random, at one rate inside a region and at another outside.
func failsAt(isInside func(point) bool, inside, outside float64) model {
	random := rand.New(rand.NewPCG(1, 2))
	return func(p point) (failure, spread float64) {
		rate := outside
		if isInside(p) {
			rate = inside
		}
		if random.Float64() < rate {
			return 1, noSpread
		}
		return 0, noSpread
	}
}

func isLargest(p point) bool  { return p.size() == largest }
func isInCorner(p point) bool { return p.x+p.y > 1.5 } // an eighth of the space

func (c *campaign) isSteered() bool {
	return lists.Count(c.round.Components, func(c space.Component) bool { return c.Reason != nil }) > 0
}

func TestFailuresOnUnseenSamplesSteerASmallRound(t *testing.T) {
	c := newTestedCampaign(t, "")

	c.measureAndDecide(failsAt(isInCorner, 0.6, 0.01))

	c.checkShare("the corner", 0.35, 0.6, isInCorner)
	c.checkShare("the easy half", 0.22, 0.3, func(p point) bool { return p.x+p.y < 1 })
	looptest.CheckNote(t, c.round, "200 outcomes on unseen samples", "x=")
}

func TestAClassThatFailsOnUnseenSamplesGetsMore(t *testing.T) {
	for name, prepare := range map[string]func(*campaign){
		"without quotas": func(*campaign) {},
		"with quota_by":  func(c *campaign) { c.budget.QuotaBy = "size" },
		"in blocks":      func(c *campaign) { c.budget.Block = 4 },
	} {
		t.Run(name, func(t *testing.T) {
			c := newTestedCampaign(t, "")
			c.space.Factors[2].Kind = space.Categorical
			c.budget.Train = 2000
			prepare(c)

			c.measureAndDecide(failsAt(isLargest, 0.7, 0.05))

			c.checkShare("the class", 0.5, 0.65, isLargest)
			weighted := lists.SumOf(lists.Filter(c.points, isLargest), func(p point) float64 { return p.weight }) / 2000
			if math.Abs(weighted-0.25) > 0.02 {
				t.Errorf("weighted share of the class: got %.2f, want 0.25", weighted)
			}
		})
	}
}

func TestClassesThatFailAlikeKeepTheirQuotas(t *testing.T) {
	c := newTestedCampaign(t, "")
	c.budget.QuotaBy = "size"

	c.measureAndDecide(failsAt(isInCorner, 0.6, 0.01))

	c.checkShare("the corner", 0.35, 0.6, isInCorner)
	c.checkShare("a class", 0.25, 0.25, isLargest)
}

func TestSlicesStandInForAFocusThatARoundCannotHave(t *testing.T) {
	for cause, prepare := range map[string]func(*campaign){
		"sticky":     func(c *campaign) { c.space.Factors[1].Sticky = 4 },
		"has a tilt": func(c *campaign) { c.evidence.Scores = append(c.evidence.Scores, scoresByX(c.points)) },
	} {
		t.Run(cause, func(t *testing.T) {
			c := newTestedCampaign(t, "")
			c.measureAndDecide(failsAt(isLargest, 0.7, 0.05))
			prepare(c)

			c.decide()

			c.checkShare("the failing level", 0.33, 0.6, isLargest)
			looptest.CheckNote(t, c.round, "only whole slices", cause)
			if c.round.Focus != nil || c.round.Curriculum != nil {
				t.Error("the round has a focus or a curriculum")
			}
		})
	}
}

func scoresByX(points []point) evidence.SampleScores {
	scores := evidence.SampleScores{Model: "m@1", Scored: int64(len(points))}
	scores.Values = lists.Map(points, func(p point) float64 { return p.x })
	for f := range points[0].Codes {
		scores.Codes = append(scores.Codes, lists.Map(points, func(p point) loop.Code { return p.Codes[f] }))
	}
	return scores
}

func TestFailuresOnUnseenSamplesDoNotSteer(t *testing.T) {
	for name, prepare := range map[string]func(*campaign){
		"under failures: slices":    func(c *campaign) { c.policy.Failures = decide.FailuresSlices },
		"without a boosted share":   func(c *campaign) { c.policy.Shares.Boosted = 0 },
		"a factor with tilt: false": func(c *campaign) { c.space.Factors[2].Tilt = new(false) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newTestedCampaign(t, "")
			prepare(c)

			c.measureAndDecide(failsAt(isLargest, 0.7, 0.05))

			c.checkShare("the failing level", 0.23, 0.27, isLargest)
		})
	}
}

func TestFailuresOnUnseenSamplesObeyPinsAndBans(t *testing.T) {
	c := newTestedCampaign(t, "bans: [{slice: {size: xl}}], pins: [{slice: {size: s}, share: 0.3}]")

	c.measureAndDecide(failsAt(func(p point) bool { return isLargest(p) || isInCorner(p) }, 0.8, 0))

	c.checkShare("the corner", 0.25, 0.5, isInCorner)
	c.checkShare("the banned level", 0, 0.18, isLargest)
	c.checkShare("the pinned level", 0.38, 0.65, func(p point) bool { return p.size() == smallest })
}

func TestFailuresThatAreUnrelatedToTheFactorsRarelySteer(t *testing.T) {
	long.Medium(t)
	c := newTestedCampaign(t, "window: 1")
	failsAnywhere := failsAt(isLargest, 0.1, 0.1)

	steered := 0
	for range 40 {
		c.measureAndDecide(failsAnywhere)
		if c.isSteered() {
			steered++
		} else {
			looptest.CheckNote(t, c.round, "no clear trend")
		}
	}

	if steered > 4 {
		t.Errorf("steered rounds: got %d of 40, want about 3%%", steered)
	}
}

func TestARoundWithoutFailuresReturnsToTheBaseAndSaysWhy(t *testing.T) {
	c := newTestedCampaign(t, "window: 1")
	c.measureAndDecide(failsAt(isLargest, 0.7, 0))

	c.measureAndDecide(failsAt(isLargest, 0, 0))

	looptest.CheckNote(t, c.round, "0 of 200 failed")
	if len(c.round.Components) != 1 {
		t.Errorf("got %d components, want only the base", len(c.round.Components))
	}
}

func TestARegionKeepsItsSamplesOnlyIfItsFailureRateFalls(t *testing.T) {
	after := func(rates ...float64) *campaign {
		c := newTestedCampaign(t, "")
		for _, rate := range rates {
			c.measureAndDecide(failsAt(isLargest, rate, 0.02))
		}
		return c
	}

	after(0.9, 0.55, 0.35).checkShare("the improving quarter", 0.5, 0.65, isLargest)

	noisy := after(0.5, 0.5, 0.5)
	noisy.checkShare("the noisy quarter", 0, 0.3, isLargest)
	looptest.CheckNote(t, noisy.round, "stay frequent", "size=xl")
}
