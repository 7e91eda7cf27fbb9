package comparison

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"hone/loop"
)

func resultOf(runs [][2]float64, exampleMargin float64) Result {
	r := newResult(len(runs))
	for _, values := range runs {
		r.addRun(values)
	}
	r.summariseRuns(exampleMargin)
	return r
}

// normalRun is the accuracy of a training run. The difference of two has a standard deviation of 2 points.
func normalRun(random *rand.Rand) float64 { return .7 + .02*random.NormFloat64()/math.Sqrt2 }

func drawRuns(random *rand.Rand, run func(*rand.Rand) float64, seeds int, gain float64) (runs [][2]float64) {
	for range seeds {
		runs = append(runs, [2]float64{run(random), run(random) + gain})
	}
	return runs
}

func TestEqualArmsAreRarelyCalledDifferent(t *testing.T) {
	const trials, seeds = 3000, 20
	for name, c := range map[string]struct {
		run func(*rand.Rand) float64
		// exampleError is the standard deviation of the bias that one evaluation set gives to all seeds.
		exampleError float64
	}{
		"normal runs":            {run: normalRun},
		"a small evaluation set": {run: normalRun, exampleError: .01},
		"few possible values":    {run: func(r *rand.Rand) float64 { return math.Round(100*normalRun(r)) / 100 }},
		"a class collapses in one run of five": {run: func(r *rand.Rand) float64 {
			return normalRun(r) - .1*float64(r.IntN(5)/4)
		}},
	} {
		random := rand.New(rand.NewPCG(3, 4))
		var atOnce [seeds + 1]int
		eventually := 0
		for range trials {
			runs := drawRuns(random, c.run, seeds, c.exampleError*random.NormFloat64())
			decided := 0
			for n := 1; n <= seeds; n++ {
				if resultOf(runs[:n], 1.96*c.exampleError).Conclusion != Undecided {
					atOnce[n]++
					decided = 1
				}
			}
			eventually += decided
		}

		t.Logf("%s: of %d trials, %v by the number of seeds, and %d at any", name, trials, atOnce[1:], eventually)
		for n, wrong := range atOnce {
			if wrong > trials/20 || (n < minSeeds && wrong > 0) {
				t.Errorf("%s: %d of %d comparisons with %d seeds are decided", name, wrong, trials, n)
			}
		}
		if eventually > trials/10 {
			t.Errorf("%s: adding seeds decides %d of %d comparisons", name, eventually, trials)
		}
	}
}

func TestPower(t *testing.T) {
	const trials = 1000
	for _, c := range []struct {
		gain  float64
		seeds int
		want  string
		least int
	}{{.06, 5, Better, 950}, {.04, 5, Better, 680}, {-.04, 8, Worse, 950}, {.02, 20, Better, 850}} {
		random := rand.New(rand.NewPCG(5, 6))
		found := 0
		for range trials {
			if resultOf(drawRuns(random, normalRun, c.seeds, c.gain), 0).Conclusion == c.want {
				found++
			}
		}

		t.Logf("%+v: %d of %d", c, found, trials)
		if found < c.least {
			t.Errorf("%+v: the gain is found in %d of %d trials", c, found, trials)
		}
	}
}

func TestTheEstimatedSeedsUsuallyDecide(t *testing.T) {
	random := rand.New(rand.NewPCG(7, 8))
	advised, decided := 0, 0
	for range 500 {
		runs := drawRuns(random, normalRun, MaxSeeds, .02)
		if more := resultOf(runs[:5], 0).MoreSeeds; more > 0 {
			advised++
			if resultOf(runs[:5+more], 0).Conclusion == Better {
				decided++
			}
		}
	}

	t.Logf("%d of %d", decided, advised)
	if advised < 300 || decided < advised*7/10 || decided > advised*95/100 {
		t.Errorf("the estimate decides %d of %d comparisons", decided, advised)
	}
}

func TestSentences(t *testing.T) {
	three := [][2]float64{{.70, .80}, {.71, .80}, {.69, .80}}
	loss := newResult(3)
	loss.Metric = "mean loss"
	loss.Direction = loop.Lower
	for _, values := range three {
		loss.addRun(values)
	}
	loss.summariseRuns(0)

	for _, c := range []struct {
		result         Result
		sentence, note string
	}{
		{resultOf(three[:1], .01), "Hone 80.0 %, control 70.0 %: +10.0 points on held-out examples. Verdict after 1 seed: undecided",
			"hone run --seeds 5 trains 4 more seeds"},
		{resultOf(three, 0), "+10.0 points (95 % interval +6.4 to +13.6) on held-out examples. Verdict after 3 seeds: better",
			"the variation between 3 training seeds"},
		{resultOf(three, .096), "undecided", "about 2 more seeds will decide: hone run --seeds 5"},
		{resultOf(three, .2), "undecided", "needs more evaluation examples"},
		{resultOf([][2]float64{{.5, .4999}}, 0), "+0.0 points", "cannot separate the difference from chance"},
		{loss, "Hone 0.8, control 0.7 in mean loss (lower is better): a gain of -0.1 (95 % interval -0.136 to -0.0642) on " +
			"held-out examples. Verdict after 3 seeds: worse", "not the choice of that set's examples"},
	} {
		c.result.HeldOut = true
		sentence := c.result.Sentence("Hone", "control")
		notes := strings.Join(c.result.Notes(), " ")
		if !strings.Contains(sentence, c.sentence) || !strings.Contains(notes, c.note) {
			t.Errorf("got  %s\n%s\nwant %s\n%s", sentence, notes, c.sentence, c.note)
		}
	}
}
