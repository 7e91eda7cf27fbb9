package integration

import (
	"fmt"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/tests/long"
)

func TestThePageLeadsFromAWeakClassToItsSamples(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newTrial(t)
	const factors = `name: lab, factors: [{name: light, levels: [low, high]}, {name: part, levels: [hex_nut, bolt]}],
  tasks: [{name: find, metrics: [{name: map, better: higher}], verdict: {metric: map, whole_set: true}}]`
	c.put([]byte("{"+factors+"}"), nil, nil)
	post := func(model, set string, nut float64) {
		c.post(model, "find", set, 0, 1, func(int) []string {
			return []string{fmt.Sprint(`"label":"Hex nut","map":`, nut), `"label":"bolt","map":0.9`}
		})
		c.seal(model)
	}

	for arm, x := range map[string]struct {
		policy string
		nut    float64
	}{"x.hone": {"hone", .6}, "x.control": {"flat", .4}} {
		document := fmt.Appendf(nil, `{name: %s, space: lab, policy: %s, generator: noisy, samples: 80, rounds: 2, seed: 1,
  learn_from: [{model_line: %[1]s, eval_set: validation}]}`, arm, x.policy)
		if _, err := c.client.CreateCampaign(c.ctx, document); err != nil {
			t.Fatal(err)
		}
		c.round(arm, 1)
		post(arm+"@1", "validation", .2)
		c.round(arm, 2)
		post(arm+"@2", "test", x.nut)
	}

	const samples = "/campaigns/x.hone/samples"
	c.page("/experiments/x?wait=1", "map 0.2", "6 extra", "0.4000 → 0.6000", samples+"?weak_class=hex_nut")
	c.page(samples+"?weak_class=hex_nut&wait=1", "6 samples")
	list, err := c.client.ListSamples(c.ctx, "x.hone", api.SampleFilter{WeakClass: "hex_nut"})
	if err != nil || len(list.Samples) != 6 {
		t.Fatalf("got %+v, %v; want the six extra samples", list, err)
	}
	c.page(samples+"/"+list.Samples[0].Sample+"?wait=1", "weak on class hex_nut, which has map 0.2")
	c.expect("report x.hone --to -", cmdutil.ExitOK, "6 extra", "0.4000 → 0.6000")
	c.expect("round replay x.hone", cmdutil.ExitOK)

	causes, err := c.client.SQL(c.ctx, fmt.Sprintf(
		"SELECT example FROM lab.lineage_of('%s') WHERE campaign = 'x.hone'", list.Samples[0].Digest), 0)
	if got := fmt.Sprint(causes.Rows); err != nil || got != "[[(class) Hex nut]]" {
		t.Errorf("the sample's lineage has the outcomes %s, %v", got, err)
	}

	model := c.loadPage("/models/x.hone@2?vs=x.control@2&wait=1")
	if !strings.Contains(model, "0.4000 → 0.6000") || strings.Contains(model, "(class)") {
		t.Errorf("the model's page should have the figures of the classes, and not list them as examples:\n%s", model)
	}
}
