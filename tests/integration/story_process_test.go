package integration

import (
	"fmt"
	"strings"
	"testing"

	"hone/api"
	"hone/tests/await"
	"hone/tests/long"
)

// A campaign's page shows the failures that boosted a slice, the samples that followed, and each later model's result.
func TestACampaignsPageFollowsASliceThroughTheLoop(t *testing.T) {
	long.Medium(t)
	t.Parallel()

	c := figures{trial: newTrial(t)}
	if _, err := c.client.PutPolicy(c.ctx, []byte("{name: follow, minimum_rows: 50}"), api.Because{}); err != nil {
		t.Fatal(err)
	}
	const campaign = "{name: loop, space: lab, policy: follow, generator: noisy, seed: 1, samples: 120, rounds: 3, " +
		"learn_from: [{model_line: net, eval_set: pool}]}"
	if _, err := c.client.CreateCampaign(c.ctx, []byte(campaign)); err != nil {
		t.Fatal(err)
	}

	// Each set has 100 generated examples in either light. A model fails on the first ones in low light.
	evaluate := func(round, failures int) {
		c.round("loop", round)
		model := fmt.Sprint("net@", round)
		for _, set := range []string{"pool", "test"} {
			c.post(model, "count", set, 0, 200, func(i int) []string {
				isCorrect := i%2 == 1 || i/2 >= failures
				return []string{fmt.Sprintf(`"example":"%s%d","scenario":{"light":%q},"origin":"synthetic","correct":%v`,
					set, i, []string{"low", "high"}[i%2], isCorrect)}
			})
		}
		c.seal(model)
	}
	shows := func(path string, parts ...string) {
		c.await(path+" with "+parts[0], func() error {
			text := c.web(path)
			return await.That(strings.Contains(text, parts[0]), text)
		})
		c.states(path, c.web(path), parts...)
	}

	c.round("loop", 1)
	c.states("before any failure", c.web("/campaigns/loop"), "!What the model got wrong")

	evaluate(1, 80)
	c.round("loop", 2)
	shows("/campaigns/loop", "What the model got wrong net@1 fails on 80 examples in the set pool",
		"What Hone generated Round 2 began to boost the slice", "No later model yet")

	evaluate(2, 79)
	shows("/campaigns/loop", "light=low : the accuracy went from 20.0% to 21.0% no clear change")

	evaluate(3, 10)
	shows("/campaigns/loop", "light=low : the accuracy went from 20.0% to 90.0% better", "net@3 has fixed 70 examples, and broken 0",
		"net@1 before 20.0% of 100 net@2 no clear change 21.0% of 100 net@3 better 90.0% of 100", "!also steer",
		"Overall, it went from 60.0% to 95.0% better")
	shows("/campaigns/loop?exam=pool", "These examples also steer the campaign")

	shows("/campaigns/loop/slice?where=light=low", "Failures net@3 fails on 10 examples in the set test", "Generated in round 2")
	shows("/campaigns/loop/slice?where=light=high", "No failures")
}

func TestTheAccuracyChartPrefersTheFixedSetToALargerSetOfARound(t *testing.T) {
	long.Medium(t)
	t.Parallel()

	c := newTrial(t)
	const campaign = "{name: loop, space: lab, policy: flat, generator: noisy, samples: 8, rounds: 1, " +
		"evaluation: {target: 40}, fixed_evaluation: 10, learn_from: [{model_line: net}]}"
	if _, err := c.client.CreateCampaign(c.ctx, []byte(campaign)); err != nil {
		t.Fatal(err)
	}
	c.round("loop", 1)
	c.round("loop.fixed-set", 1)
	c.scoreSamples("net@1", "loop.eval", 1, 0, "")
	c.scoreSamples("net@1", "loop.fixed-set.eval", 1, 0, "")
	c.seal("net@1")

	for requested, want := range map[string]string{"": "loop.fixed-set.eval", "loop.eval": "loop.eval"} {
		curves, err := c.client.Accuracy(c.ctx, "loop", api.AccuracyOptions{Exam: requested})
		if err != nil || curves.Exam != want {
			t.Errorf("with the exam %q, the chart is on %q, want %q: %v", requested, curves.Exam, want, err)
		}
	}
}
