package verdicts

import (
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop/space"
)

func resultOf(runs [][2]float64, exampleMargin float64) Result {
	r := newResult(len(runs))
	for _, values := range runs {
		r.addRun(values)
	}
	r.summariseRuns(exampleMargin)
	return r
}

func TestLooksFollowThePlansThatPrecededTheSeeds(t *testing.T) {
	for name, c := range map[string]struct {
		plans []int // of each seed's model
		want  float64
	}{
		"the first planned look":              {[]int{4, 4, 4, 4}, firstLookLevel},
		"a trial of one seed costs nothing":   {[]int{1, 4, 4, 4}, firstLookLevel},
		"a second look":                       {[]int{3, 3, 3, 4}, laterLookScale / 4},
		"a run that is not finished":          {[]int{9, 9, 9, 9}, interimLevel},
		"a plan that was lowered midway":      {[]int{9, 9, 9, 4}, interimLevel},
		"seeds that an earlier release began": {[]int{0, 0, 0, 4}, alpha / 2},
		"a plan that omits the model's seed":  {[]int{3, 3, 3, 3}, alpha / 2},
		"a plan that was lowered early":       {[]int{9, 9, 3}, firstLookLevel},
	} {
		models := lists.Map(c.plans, func(seeds int) Model { return Model{PlannedSeeds: seeds} })
		if got := plannedLooks(models).level(len(models)); got != c.want {
			t.Errorf("%s: the level is %v, want %v", name, got, c.want)
		}
	}
}

func TestSeedsThatDoNotVaryProveNothingAboutAWholeSet(t *testing.T) {
	for name, values := range map[string][][2]float64{
		"one image in a hundred":           slices.Repeat([][2]float64{{.98, .99}}, 20),
		"ties":                             slices.Repeat([][2]float64{{1, 1}}, 5),
		"one seed with two images":         append(slices.Repeat([][2]float64{{.98, .99}}, 19), [2]float64{.97, .99}),
		"values that differ in their bits": {{.5, .6}, {.5, float64(float32(.6))}, {.5, .6}},
	} {
		r := resultOf(values, 0)
		r.summariseWholeSet()
		if r.Conclusion != Undecided || r.Interval[1]-r.Interval[0] < .01 {
			t.Errorf("%s: %s", name, r.Sentence("Hone", "control"))
		}
	}
}

func TestSentences(t *testing.T) {
	three := [][2]float64{{.70, .80}, {.71, .80}, {.69, .80}}
	wholeSet := resultOf([][2]float64{{.98, .99}, {.98, .99}, {.98, .99}}, 0)
	wholeSet.summariseWholeSet()
	loss := newResult(3)
	loss.Metric = "mean loss"
	loss.Direction = space.Lower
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
		{wholeSet, "undecided", "have the training report each example"},
		{resultOf([][2]float64{{0, 0}}, 0), "undecided", "Every model scored 0"},
		{resultOf([][2]float64{{.5, .4999}}, 0), "+0.0 points", "cannot separate the difference from chance"},
		{loss, "Hone 0.8, control 0.7 in mean loss (lower is better): a gain of -0.1 (95 % interval -0.136 to -0.0642) on " +
			"held-out examples. Verdict after 3 seeds: worse", "the sampling of examples"},
	} {
		c.result.HeldOut = true
		sentence := c.result.Sentence("Hone", "control")
		notes := strings.Join([]string{c.result.Scope(), c.result.Outlook()}, " ")
		if !strings.Contains(sentence, c.sentence) || !strings.Contains(notes, c.note) {
			t.Errorf("got  %s\n%s\nwant %s\n%s", sentence, notes, c.sentence, c.note)
		}
	}
}

func TestTheSentenceSaysIfMissingSeedsWidenTheInterval(t *testing.T) {
	for planned, want := range map[int]string{
		5: "after 3 seeds: undecided (the interval is wide because it has only 3 of the 5 planned seeds)",
		3: "after 3 seeds: better",
		0: "after 3 seeds: better", // no plan is known
	} {
		r := resultOf([][2]float64{{.70, .80}, {.71, .80}, {.69, .80}}, 0)
		r.Sides[1] = slices.Repeat([]Model{{PlannedSeeds: planned}}, 3)
		r.summariseRuns(0)

		verdict := r.Verdict("Hone", "control")

		if !strings.HasSuffix(verdict.Sentence, want) || LacksSeeds(&verdict) != (planned == 5) {
			t.Errorf("with %d planned seeds: %s", planned, verdict.Sentence)
		}
	}
}
