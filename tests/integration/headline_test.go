package integration

import (
	"fmt"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/tests/await"
	"hone/tests/long"
)

const syntheticOrigin = `,"origin":"synthetic"`

// nightly creates a campaign of five rounds, which learns from all outcomes of the model line of its own name.
func (c *trial) nightly(name string) {
	c.t.Helper()
	const document = "{name: %s, space: lab, policy: flat, generator: noisy, samples: 20, rounds: 5, " +
		"evaluation: {target: 40}, learn_from: [{model_line: %[1]s}]}"
	if _, err := c.client.CreateCampaign(c.ctx, fmt.Appendf(nil, document, name)); err != nil {
		c.t.Fatal(err)
	}
	c.round(name, 1)
}

// night seals a model that was trained on a round, and is right on all evaluation samples of that round.
func (c *trial) night(campaign string, number int) {
	c.t.Helper()
	model := fmt.Sprint(campaign, "@", number)
	c.scoreSamples(model, campaign+".eval", number, 0, "")
	if _, err := c.client.NoteTraining(c.ctx, campaign, fmt.Sprint(number), model); err != nil {
		c.t.Fatal(err)
	}
	c.seal(model)
	c.round(campaign, number+1)
}

// field posts 100 real examples that no other night has, of which the given number fail.
func (c *trial) field(campaign string, night int, set string, failed int) {
	c.t.Helper()
	first := 100 * night
	c.post(fmt.Sprint(campaign, "@", night), "count", set, first, first+100, failing(first+failed))
}

func TestRealResultsAreTheHeadline(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newTrial(t)

	// Real accuracy falls from 98 % to 80 %, while both models are right on all samples.
	for name, sets := range map[string][2]string{
		"versioned": {"field@1", "field@2"},
		"renamed":   {"field-1", "field-2"},
		"unnamed":   {"", ""},
		"mixed":     {"both", "both"},
	} {
		c.nightly(name)
		for i, failed := range []int{2, 20} {
			c.field(name, i+1, sets[i], failed)
			if name == "mixed" {
				c.post(fmt.Sprint(name, "@", i+1), "count", "both", 1000, 1100, failing(0, syntheticOrigin))
			}
			c.night(name, i+1)
		}

		c.page("/campaigns/"+name+"?wait=1", "<dt>Real accuracy</dt>", ">80.0%</a></dd>")
		c.page("/models/"+name+"@2?wait=1", "80.0% on 100 examples", "on all real examples of the set")
		c.expect("report "+name+" --to -", cmdutil.ExitOK, "real accuracy now", "80.0%", "measured on real examples")
		c.expect(fmt.Sprintf("dataset impact %s@1 %[1]s@2", name), cmdutil.ExitOK,
			"(real examples), but different examples: not paired", "everything 100 98.0% 80.0% -18.0 points",
			"synthetic examples of", "a gain of +0.0 points")
	}
	c.page("/?wait=1", `>80.0%</a><span class="note clip" title="versioned@2">real, version 2</span>`)
	c.page("/models?wait=1", "80.0%</a> <small>real, on both", "100.0%</a> <small>synthetic, on both")

	// A request without prefer_real keeps its set, but names its origin and does not call it held out.
	curves, err := c.client.Accuracy(c.ctx, "versioned", api.AccuracyOptions{})
	if err != nil || curves.Exam != "versioned.eval" || curves.Slices[0].Campaign[1].Origin != "synthetic" ||
		strings.Contains(strings.Join(curves.Notes, " "), "is held out") {
		t.Errorf("the default curves: %+v, %v", curves, err)
	}
	impact, err := c.client.DatasetImpact(c.ctx, "versioned", 1, api.ImpactOptions{With: "versioned@2"})
	if err != nil || impact.Origin != "synthetic" || impact.HeldOut ||
		!strings.Contains(impact.Notes[0], "-18.0 points") {
		t.Errorf("the default impact: %+v, %v", impact, err)
	}

	// Without real results, the figure is named as synthetic.
	c.nightly("samples")
	c.night("samples", 1)
	c.page("/campaigns/samples?wait=1", "<dt>Synthetic accuracy</dt>", `"samples.eval", which also steers a campaign`)

	// The labels of the first night arrive late, and those of the second are outstanding.
	c.nightly("late")
	c.night("late", 1)
	c.field("late", 1, "field@1", 2)
	c.night("late", 2)
	c.page("/campaigns/late?wait=1", "<dt>Real accuracy</dt>", ">98.0%</a></dd>",
		"late@2 has no results on real examples yet. The accuracy is that of late@1.")
	c.page("/?wait=1", `>98.0%</a><span class="note clip" title="late@1">real, version 1</span>`)
	c.expect("dataset impact late@1 late@2", cmdutil.ExitOK, "late.eval (synthetic examples)",
		"The real examples allow no comparison: late@1 has 98.0 % on 100 examples, and late@2 has no results.")

	// Only the model from before the campaign has real results, so they say nothing about the campaign.
	c.field("first", 0, "field@1", 2)
	c.seal("first@0")
	c.nightly("first")
	c.page("/campaigns/first?wait=1", "<dt>Real accuracy</dt>", "after round 0")
	c.night("first", 1)
	c.await("the cached figure to be renewed", func() error {
		page := c.loadPage("/campaigns/first?wait=1")
		return await.That(strings.Contains(page, "<dt>Synthetic accuracy</dt>") && strings.Contains(page, "after round 1"), page)
	})
}

// A verdict stays on the set that has steered neither model, although the curves show the real examples.
func TestHeadlineBesideAVerdict(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newTrial(t)
	c.arms("x", "eval_set: field", "")
	for model, failed := range map[string]int{"x.hone@1": 20, "x.control@1": 30} {
		c.score(model, "field", failed)
		c.post(model, "count", "rendered", 0, 100, failing(1, syntheticOrigin))
		c.seal(model)
	}

	c.page("/campaigns/x.hone?wait=1", "<dt>Real accuracy</dt>", ">80.0%</a></dd>", ">70.0%</a>, one run each",
		"99.0 %: +0.0 points on 100 held-out examples", "x.hone@1 on real examples. The verdict uses another set.")
}

func TestModelCompareGatesADeployment(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newTrial(t)

	// Each model has 400 examples, of which the even ones are in low light.
	failingWhere := func(fails func(i int) bool) func(int) []string {
		return func(i int) []string {
			if fails(i) {
				return failing(i + 1)(i)
			}
			return failing(0)(i)
		}
	}
	old := failingWhere(func(i int) bool { return i%2 == 1 && i < 80 })
	c.post("m@old", "count", "field", 0, 400, old)
	c.post("m@same", "count", "field", 0, 400, old)
	c.post("m@better", "count", "field", 0, 400, failing(0))
	c.post("m@worse", "count", "field", 0, 400, failing(160))
	c.post("m@traded", "count", "field", 0, 400, failingWhere(func(i int) bool { return i%2 == 0 && i < 80 }))
	c.post("m@partial", "count", "field", 200, 400, old)
	c.post("m@elsewhere", "count", "field", 400, 800, old)
	c.post("m@open", "count", "field", 0, 400, old)
	for _, version := range []string{"old", "same", "better", "worse", "traded", "partial", "elsewhere", "unlabelled"} {
		c.post("m@"+version, "count", "rendered", 0, 500, failing(0, syntheticOrigin))
		c.seal("m@" + version)
	}

	for _, test := range []struct {
		arguments string
		code      int
		output    []string
	}{
		{"m@old m@same", cmdutil.ExitOK, []string{"field (real examples)", "m@same is not significantly worse"}},
		{"m@old m@better", cmdutil.ExitOK, []string{"everything 400 90.0% 100.0% +10.0 points (+", "light=high 200"}},
		{"m@old m@worse", cmdutil.ExitWorse, []string{"-30.0 points (-", "m@worse is worse than m@old."}},
		{"m@old m@traded", cmdutil.ExitWorse, []string{"+20.0 points", "m@traded is worse than m@old in light=low."}},
		{"m@old m@worse --output json", cmdutil.ExitWorse, []string{`"conclusion":"worse"`, `"origin":"real"`}},
		{"m@old m@unlabelled --eval-set rendered", cmdutil.ExitOK, []string{"rendered (synthetic examples)"}},

		// Models that cannot be compared never pass.
		{"m@old m@unlabelled", cmdutil.ExitFailure, []string{"m@unlabelled has no results"}},
		{"m@old m@elsewhere", cmdutil.ExitFailure, []string{"not paired"}},
		{"m@old m@partial", cmdutil.ExitFailure, []string{"partly different examples"}},
		{"m@old m@open", cmdutil.ExitFailure, nil},
		{"m@old m@old", cmdutil.ExitFailure, nil},
		{"m@old m@same --eval-set typo", cmdutil.ExitFailure, nil},
		{"m@old m@same --space typo", cmdutil.ExitFailure, nil},
		{"m@old m@typo", cmdutil.ExitNotFound, nil},
		{"m@old", cmdutil.ExitUsage, nil},
	} {
		c.expect("model compare "+test.arguments, test.code, test.output...)
	}
}
