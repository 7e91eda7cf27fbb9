package integration

import (
	"fmt"
	"math"
	"os"
	"strings"
	"testing"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/loop/arms"
	"hone/tests/long"
)

// seeds creates an experiment with three seeds in a space with a criterion, and posts 200 rows for each model.
func (c *trial) seeds(name, verdict string, row func(side, seed, example int) string) (pairs []verdicts.Pair) {
	c.t.Helper()
	c.put(fmt.Appendf(nil, `{name: lab, factors: [{name: light, levels: [low, high]}], tasks: [{name: count},
  {name: find, metrics: [{name: iou, better: higher, fail: 0.5}, {name: map, better: higher}], verdict: %s}]}`, verdict), nil, nil)

	for seed := range 3 {
		pair := c.arms(arms.SeedName(name, seed), "eval_set: pool", fmt.Sprint("seed: ", seed))[0]
		for side, arm := range []string{pair.Control, pair.Campaign} {
			c.post(arm+"@1", "find", "test", 0, 200, func(i int) []string { return strings.Fields(row(side, seed, i)) })
			c.seal(arm + "@1")
		}
		pairs = append(pairs, pair)
	}
	return pairs
}

func measuredRow(example int, column string, value any) string {
	return fmt.Sprintf(`"example":"e%d","scenario":{"light":%q},%q:%v`, example, []string{"low", "high"}[example%2], column, value)
}

func TestAModelDoesNotWinByOmittingItsFailures(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newTrial(t)
	answer := func(i int, correct bool) string { return measuredRow(i, "correct", correct) }
	object := func(i int, correct bool) string { return answer(i%50, correct) + fmt.Sprintf(`,"object":"o%d"`, i) }
	// The other side fails on the true objects that the leading side omits.
	missed := func(i int, _ bool) string { return answer(i%50, i < 160) + fmt.Sprintf(`,"object":"true:a:%d"`, i) }
	loss := func(i int, correct bool) string { return measuredRow(i, "loss", map[bool]int{false: 1}[correct]) }

	// The leading side is right on all that it reports, and the other on four of five examples.
	for name, x := range map[string]struct {
		verdict  string
		row      func(i int, correct bool) string
		leader   int
		reported [2]int // of 200, by side
		want     string
	}{
		"hone-omits-many":    {"correct", answer, 1, [2]int{200, 120}, "undecided"},
		"hone-omits-two":     {"correct", answer, 1, [2]int{200, 198}, "better"},
		"hone-omits-objects": {"correct", object, 1, [2]int{200, 120}, "undecided"},
		"hone-omits-misses":  {"correct", missed, 1, [2]int{200, 160}, "undecided"},
		"control-omits-many": {"correct", answer, 0, [2]int{120, 200}, "undecided"},
		"hone-omits-losses":  {"loss", loss, 1, [2]int{200, 198}, "undecided"},
		"loser-omits-losses": {"loss", loss, 1, [2]int{150, 200}, "better"},
	} {
		pairs := c.seeds(name, x.verdict, func(side, _, i int) string {
			if i >= x.reported[side] {
				return ""
			}
			return x.row(i, side == x.leader || i%5 > 0)
		})

		r, err := verdicts.Campaigns(c.ctx, c.client, pairs, "")

		hasRemedy := strings.Contains(r.Outlook(), "report every example")
		if err != nil || r.Conclusion != x.want || hasRemedy != (x.want == "undecided") {
			t.Errorf("%s: got %s, %q, %v; want %s", name, r.Sentence("Hone", "control"), append(r.Warnings, r.Scope(), r.Outlook()), err, x.want)
		}
	}
}

func TestVerdictFollowsTheCriterion(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newTrial(t)

	// Hone's model has half the loss on 80 % of the examples, and 1.2 times the loss on the others.
	losses := func(side, _, i int) string {
		return measuredRow(i, "loss", [2][2]float64{{1, 5}, {.5, 6}}[side][i/160]-.1*float64(side))
	}
	// It is right on all bright examples instead of 70 %, and on 50 % of the dark ones instead of 70 %.
	answers := func(side, _, i int) string {
		return measuredRow(i, "correct", i/2 < [2][2]int{{70, 70}, {50, 100}}[side][i%2])
	}
	overlaps := func(side, seed, i int) string {
		return measuredRow(i, "iou", .6+float64(side)*[]float64{.2, -.1, .2}[seed])
	}
	once := func(side, seed, i int) string {
		if i > 0 {
			return ""
		}
		return fmt.Sprintf(`"map":%v`, .5+float64(side)*(.09+.01*float64(seed)))
	}

	for _, x := range []struct {
		name, verdict, conclusion string
		row                       func(side, seed, example int) string
		gain                      float64
		text                      string
	}{
		{"mean", "loss", "better", losses, .3, "Hone 1.5, control 1.8 in mean loss (lower is better)"},
		{"tail", "{metric: loss, quantile: 0.95}", "worse", losses, -.9, "Hone 5.9, control 5 in p95 of loss"},
		{"worst", "{worst_of: [light]}", "worse", answers, -.2, "light=low, 50.0 % against 70.0 % (3 of 3 seeds)"},
		{"overlap", "iou", "undecided", overlaps, .1, "more seeds will decide"},
		{"whole", "{metric: map, whole_set: true}", "better", once, .1, "Hone 0.6, control 0.5 in map of the whole set"},
	} {
		r, err := verdicts.Campaigns(c.ctx, c.client, c.seeds(x.name, x.verdict, x.row), "")
		if err != nil || r.Conclusion != x.conclusion || math.Abs(r.Gain-x.gain) > 1e-6 {
			t.Errorf("%s: %s, %v", x.name, r.Sentence("Hone", "control"), err)
		}
		// The differences of the losses have a standard deviation of 0.6.
		if want := 1.96 * .6 / math.Sqrt(200); x.name == "mean" && math.Abs((r.Interval[1]-r.Gain)/want-1) > .4 {
			t.Errorf("the interval of the mean loss is %v, want a margin near %.3f", r.Interval, want)
		}

		verdict := "Verdict after 3 seeds: " + x.conclusion
		lastSeed := x.name + "-seed3.hone<"
		if x.name == "mean" || long.Exhaustive() { // the pages share the report's code
			c.page("/campaigns/"+x.name+"-seed2.hone?wait=1", verdict, `/experiments/`+x.name+`"`)
			c.page("/experiments/"+x.name+"?wait=1", verdict, lastSeed)
		}
		c.expect("report "+x.name+".hone --to -", cmdutil.ExitOK, x.text, verdict, lastSeed)
		c.expect("experiment show "+x.name, cmdutil.ExitOK, r.Metric, verdict)
	}

	// Outcomes without the column correct count as neither right nor wrong.
	curves, err := c.client.Accuracy(c.ctx, "mean.hone", api.AccuracyOptions{})
	if err != nil || len(curves.Slices[0].Campaign) > 0 {
		t.Errorf("losses have an accuracy: %+v, %v", curves.Slices, err)
	}
	perExample := func(_, _, i int) string { return measuredRow(i, "map", .5) }
	c.refuse(c.seeds("many", "{metric: map, whole_set: true}", perExample), "", "200 examples have it")
	c.refuse(c.seeds("missing", "loss", answers), "", "only outcomes with loss count")
}

// The report and the web UI count only finished repetitions of an experiment, whatever else has a similar name.
func TestVerdictFindsItsSeeds(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newTrial(t)
	c.seeds("x", "correct", func(side, _, i int) string { return measuredRow(i, "correct", i < 100+50*side) })
	finish := func(arms ...string) {
		for _, arm := range arms {
			c.post(arm+"@1", "find", "test", 0, 200, failing(0))
			c.seal(arm + "@1")
		}
	}
	c.arms("x-seed4", "eval_set: pool", "seed: 3")
	c.arms("x-seed5", "eval_set: pool", "seed: 77")
	c.arms("x-seed6", "eval_set: pool", "seed: 5, owner: others")
	finish("x-seed4.control", "x-seed5.control", "x-seed5.hone", "x-seed6.control", "x-seed6.hone")
	c.page("/campaigns/x.hone?wait=1", "Verdict after 3 seeds: better")

	finish("x-seed4.hone")
	c.expect("report x.hone --to -", cmdutil.ExitOK, "Verdict after 4 seeds: undecided")
}

// Without steering, both arms get the same samples, even if the target is uneven.
func TestRunWithoutSteering(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := smallProject(t, map[string]string{
		"space.yaml": "{name: s, factors: [{name: kind, levels: {a: 0.95, b: 0.05}}], " +
			"tasks: [{name: t, metrics: [{name: common, better: higher}], verdict: {metric: common, whole_set: true}}]}",
		"train.py": `import hone
for round in hone.Client().rounds():
    with round.run() as run:
        run.log({"common": sum(s.scenario["kind"] == "a" for s in hone.dataset(round.dataset))}, eval_set="test")
`})
	result, _ := verdictOf(t, dir, "--seeds", "3")
	if result.Gain != 0 || result.Conclusion != "undecided" || result.Reused || result.Metric != "common of the whole set" ||
		len(result.Warnings) != 1 || !strings.Contains(result.Warnings[0], "No round was steered: there were no sample scores") {
		t.Errorf("%+v", result)
	}

	result, _ = verdictOf(t, dir, "--fresh")
	if result.Campaign != "c-2.hone" || result.Reused || result.Seeds != 1 {
		t.Errorf("--fresh: %+v", result)
	}
}

func TestRunNamesWhatToLookAt(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := smallProject(t, map[string]string{
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 400, rounds: 2}",
		"train.py": `import os, hone
for round in hone.Client().rounds():
    data = hone.dataset(round.dataset)
    with round.run() as run:
        run.log_scores(data, [float(s.scenario["kind"] == "b") for s in data])
        for n, label in enumerate(["cat", "dog"] * 50):
            answer = "cat" if os.environ["HONE_ARM"] == "hone" else label
            run.log({"example": n, "label": label, "prediction": answer}, eval_set="test")
`})

	result, _ := verdictOf(t, dir)
	page, _ := os.ReadFile(result.Report)
	for _, want := range []string{"label=dog, 0.0 % against 100.0 %", "moved most from the control", "kind=b, "} {
		if !strings.Contains(fmt.Sprint(result.Findings), want) || !strings.Contains(string(page), want) || len(result.Warnings) > 0 {
			t.Errorf("the result or the report lacks %q: %+v", want, result)
		}
	}
}

func TestRunKeepsItsNameAfterAnEarlyFailure(t *testing.T) {
	long.Large(t)
	t.Parallel()
	raising := strings.Replace(smallGenerator, "str(draft.seed)", "1 / 0", 1)
	dir := smallProject(t, nil)
	for n, want := range []string{"c.hone", "c-2.hone"} {
		for _, broken := range []string{"import nonsuch", raising} {
			writeProjectFile(t, dir, "generator.py", broken)
			if code, stdout, _ := runProject(t, dir); code == cmdutil.ExitOK {
				t.Fatal(stdout)
			}
		}

		writeProjectFile(t, dir, "generator.py", fmt.Sprint(smallGenerator, "# ", n))
		writeProjectFile(t, dir, "space.yaml", "{name: s, factors: [{name: renamed, levels: [a, b]}]}")
		if result, stderr := verdictOf(t, dir); result.Campaign != want {
			t.Errorf("the campaign is %s, want %s\n%s", result.Campaign, want, stderr)
		}
	}
}

// The queries of a verdict stay within their memory limit, because they take the seeds in batches.
func TestVerdictOfManySeeds(t *testing.T) {
	long.OnlyExhaustive(t)
	t.Parallel()
	c := newTrial(t)
	var pairs []verdicts.Pair
	for seed := range 23 {
		pair := c.arms(arms.SeedName("x", seed), "eval_set: pool", fmt.Sprintf("seed: %d, evaluation: {target: 10}", seed))[0]
		for side, arm := range []string{pair.Control, pair.Campaign} {
			c.post(arm+"@1", "count", "test", 0, 1000, failing(100+100*side))
			c.scoreSamples(arm+"@1", arm+".eval", 1, 1+side, "")
			c.seal(arm + "@1")
		}
		pairs = append(pairs, pair)
	}

	for _, set := range []string{"test", "x.hone.eval"} {
		r, err := verdicts.Campaigns(c.ctx, c.client, pairs, set)
		if err == nil {
			err = r.Explain(c.ctx)
		}
		if err != nil || r.Conclusion != verdicts.Worse || math.Abs(r.Gain+.1) > 1e-9 {
			t.Errorf("on %s: %s, %v", set, r.Sentence("Hone", "control"), err)
		}
	}
}

// Queries have the lowest priority, and these take seconds. Beside parallel tests, they would exceed their time limit.
func TestVerdictFindsAChangeAmongManyFactors(t *testing.T) {
	long.Large(t)
	c := newTrial(t)
	further := 38
	if os.Getenv("HONE_EXHAUSTIVE") != "" {
		further = 198
	}

	var factors, levels string
	for f := range further {
		factors += fmt.Sprintf("{name: f%d, edges: [0, 1, 2]}, ", f)
		if f < 32 || f%4 == 0 { // the outcomes lack the other factors
			levels += fmt.Sprintf(`"f%d":0.5,`, f)
		}
	}
	c.put(fmt.Appendf(nil, `{name: lab, factors: [{name: light, levels: [low, high]}, %s{name: last, levels: [l0, l1]}],
  tasks: [{name: find, metrics: [{name: iou, better: higher, fail: 0.5}]}, {name: count}]}`, factors), nil, nil)
	pairs := c.arms("x", "eval_set: pool", "")
	for side, model := range []string{"x.control@1", "x.hone@1"} {
		c.post(model, "count", "test", 0, 100, func(i int) []string {
			return []string{fmt.Sprintf(`"example":"e%d","scenario":{%s"last":"l%d"},"correct":%v`, i, levels, i%2, i%2 <= side)}
		})
		c.seal(model)
	}

	r, err := verdicts.Campaigns(c.ctx, c.client, pairs, "")
	if err == nil {
		err = r.Explain(c.ctx)
	}

	if err != nil || len(r.Changes) == 0 || r.Changes[0].Slice != "last=l1" {
		t.Errorf("got the changes %v, %v; want last=l1 first", r.Changes, err)
	}
}

func TestASetThatSteersGivesNoVerdict(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := smallProject(t, map[string]string{
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 80, rounds: 2, quota_by: kind, " +
			"learn_from: [{model_line: m, eval_set: dev}]}",
		"hone.yaml": "{train: 'python3 -S train.py {data} > {results}/dev.csv', format: files, " +
			"outcomes: {dev: dev.csv}, train_once: control}",
		"train.py": `import os
print("example,label,correct")
for n in range(200):
    print(n, "ab"[n % 2], n % 2 == 0 and os.environ["HONE_ARM"] == "hone", sep=",")
`})

	result, stderr := verdictOf(t, dir, "--seeds", "3")

	if result.Gain != .5 || result.Conclusion != verdicts.Undecided || len(result.Warnings) != 2 {
		t.Errorf("got %+v; want an undecided gain of 0.5, and two warnings", result)
	}
	requireOutput(t, strings.Join(result.Warnings, " "), "One arm is no better than chance: it has 0.0 %")
	if !strings.Contains(stderr, "the verdict will be undecided") || strings.Contains(stderr, "learns nothing") {
		t.Errorf("wrong warnings:\n%s", stderr)
	}
	page, _ := os.ReadFile(result.Report)
	requireOutput(t, string(page), "The weak classes in the set &#34;dev&#34; steered round 2.", "Only held-out examples")
}
