package integration

import (
	"context"
	"errors"
	"fmt"
	"html"
	"io"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/gpuworker"
	"hone/loop"
	"hone/tests/long"
)

// trial is a server with one space, on which tests create experiments and post outcomes.
type trial struct {
	*crew
	posted map[string]int64 // rows by model
}

func newTrial(t *testing.T) *trial {
	t.Helper()
	if testing.Short() {
		t.Skip("starts a server")
	}

	c := newCrew(t, patient(t))
	c.start("server")
	c.put([]byte(`{name: lab, factors: [{name: light, levels: [low, high]}],
  tasks: [{name: find, metrics: [{name: iou, better: higher, fail: 0.5}]}, {name: count}]}`), []string{"name: flat\nstrategy: target\n"}, nil)
	agent, err := gpuworker.NewAgent(gpuworker.AgentOptions{Server: c.server, Name: "w", Slots: 1, Dir: t.TempDir(), Generators: []gpuworker.Generator{noisyRenderer{}}})
	if err != nil {
		t.Fatal(err)
	}

	ctx, stop := context.WithCancel(c.ctx)
	done := make(chan error)
	go func() { done <- agent.Run(ctx) }()
	t.Cleanup(func() { stop(); <-done })
	return &trial{c, map[string]int64{}}
}

// arms creates the campaigns NAME.hone and NAME.control, each with a model line of its own name. learn has further keys
// of the learn_from entry, and keys those of the campaign.
func (c *trial) arms(name, learn, keys string) []verdicts.Pair {
	c.t.Helper()
	pair := verdicts.Pair{Campaign: name + ".hone", Control: name + ".control"}
	for _, arm := range []string{pair.Campaign, pair.Control} {
		if _, err := c.client.CreateCampaign(c.ctx, fmt.Appendf(nil, "{name: %s, space: lab, policy: flat, generator: noisy, samples: 8, rounds: 2, learn_from: [{model_line: %[1]s, %s}], %s}", arm, learn, keys)); err != nil {
			c.t.Fatal(err)
		}
		c.round(arm, 1)
	}
	return []verdicts.Pair{pair}
}

func (c *trial) round(campaign string, number int) {
	c.t.Helper()
	if _, err := c.client.Round(c.ctx, campaign, number, time.Minute); err != nil {
		c.t.Fatal(err)
	}
}

// post posts the rows that row returns for the examples from first to last-1, without their braces.
func (c *trial) post(model, task, set string, first, last int, row func(i int) []string) {
	c.t.Helper()
	var body strings.Builder
	for i := first; i < last; i++ {
		for _, fields := range row(i) {
			fmt.Fprintf(&body, "{%s}\n", fields)
			c.posted[model]++
		}
	}

	if _, err := c.client.PostOutcomes(c.ctx, api.OutcomesOptions{Space: "lab", Model: model, Task: task, EvalSet: set}, strings.NewReader(body.String())); err != nil {
		c.t.Fatal(err)
	}
}

// failing returns real examples of which the first n fail.
func failing(n int, more ...string) func(int) []string {
	return func(i int) []string {
		return []string{fmt.Sprintf(`"example":"e%d","scenario":{"light":%q},"correct":%v%s`, i, []string{"low", "high"}[i%2], i >= n, strings.Join(more, ""))}
	}
}

// score posts 100 examples of a set, of which the given number fail.
func (c *trial) score(model, set string, failed int) {
	c.t.Helper()
	c.post(model, "count", set, 0, 100, failing(failed))
}

// scoreSamples posts the samples of a dataset version, as a set of that name. The given number fail.
func (c *trial) scoreSamples(model, dataset string, version, failed int, more string) {
	c.t.Helper()
	var rows []string
	for row, err := range c.client.Manifest(c.ctx, dataset, version) {
		if err != nil {
			c.t.Fatal(err)
		}
		rows = append(rows, fmt.Sprintf(`"sample":%q,"correct":%v%s`, row.Digest, int(row.Index) >= failed, more))
	}
	c.post(model, "count", fmt.Sprintf("%s@%d", dataset, version), 0, 1, func(int) []string { return rows })
}

func (c *trial) seal(models ...string) {
	c.t.Helper()
	for _, model := range models {
		line, version, _ := strings.Cut(model, "@")
		if _, err := c.client.SealModel(c.ctx, line, version, c.posted[model]); err != nil {
			c.t.Fatal(err)
		}
	}
}

// compare checks a comparison's set, gain and examples. It must have one warning for each of warnings, which contains it.
func (c *trial) compare(pairs []verdicts.Pair, asked, set string, gain float64, examples int64, warnings ...string) verdicts.Result {
	c.t.Helper()
	r, err := verdicts.Campaigns(c.ctx, c.client, pairs, asked)
	ok := err == nil && r.EvalSet == set && math.Abs(r.Gain-gain) < 1e-9 && r.Examples == examples && len(r.Warnings) == len(warnings) &&
		r.Interval[0] < gain && gain < r.Interval[1] && r.HeldOut != strings.Contains(strings.Join(r.Warnings, ""), "not held out")
	for i := range warnings {
		ok = ok && strings.Contains(r.Warnings[i], warnings[i])
	}

	if !ok {
		c.t.Errorf("%v on %q: %s\n%s %q, %v\nwant %v on %d examples of %s, and the warnings %q", pairs, asked, r.Sentence("it", "control"), r.Scope(), r.Warnings, err, gain, examples, set, warnings)
	}
	return r
}

func (c *trial) refuse(pairs []verdicts.Pair, asked, problem string) {
	c.t.Helper()
	_, err := verdicts.Campaigns(c.ctx, c.client, pairs, asked)
	if e, ok := errors.AsType[*loop.Error](err); !ok || !strings.Contains(e.Problem, problem) || e.Remedy == "" {
		c.t.Errorf("%v on %q: %v, want %q and a remedy", pairs, asked, err, problem)
	}
}

// A comparison prefers a set that no decision has used, and says so if there is none.
func TestComparisonChoosesTheSet(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newTrial(t)

	named := c.arms("named", "eval_set: pool@1", "")
	c.refuse(named, "", "named.control has no sealed model version")
	for model, failed := range map[string]int{"named.hone@1": 10, "named.control@1": 30} {
		c.post(model, "count", "pool@2", 0, 200, failing(2*failed))
		c.score(model, "test@1", 20+failed/10)
		c.score(model, "only-"+model[6:9], 0)
		c.seal(model)
	}
	c.score("named.hone@2", "test@1", 90) // not sealed
	c.compare(named, "", "test", .02, 100)
	c.compare(named, "test@1", "test@1", .02, 100)
	c.compare(named, "pool", "pool", .2, 200, "learns from it")
	c.refuse(named, "test@2", `not all models were evaluated on "test@2"`)
	c.refuse(named, "only-hon", `named.control@1 has outcomes on`)
	c.refuse(named, `<b>'; --`, `"<b>'; --"`)
	c.refuse([]verdicts.Pair{{Campaign: "named.hone", Control: "named.hone"}}, "", "more than one of the campaigns")

	// Without eval_set, a campaign uses every set that a round's evidence includes.
	every := c.arms("every", "", "")
	for _, arm := range []string{"every.hone", "every.control"} {
		c.post(arm+"@1", "count", "val", 0, 200, failing(50))
		c.seal(arm + "@1")
		c.round(arm, 2)
	}
	c.compare(every, "", "val", 0, 200, "not held out")
	c.post("every.hone@2", "count", "val", 0, 200, failing(40))
	c.score("every.hone@2", "final", 10)
	c.seal("every.hone@2")
	c.compare(every, "", "val", .05, 200, "not held out", "every.hone@2 from round 2, and every.control@1 from round 1")
	c.post("every.control@2", "count", "val", 0, 200, failing(50))
	c.score("every.control@2", "final", 13)
	c.seal("every.control@2")
	c.compare(every, "", "final", .03, 100)

	// Only one of the campaigns learns from the set.
	c.arms("other", "eval_set: test", "")
	c.score("other.control@1", "test", 25)
	c.seal("other.control@1")
	c.compare([]verdicts.Pair{{Campaign: "named.hone", Control: "other.control"}}, "", "test", .04, 100, "other.control learns from it")
	c.refuse([]verdicts.Pair{{Campaign: "every.hone", Control: "other.control"}}, "", "no evaluation set in common")

	// A set that a model was trained on is not held out.
	trained := c.arms("trained", "eval_set: pool", "")
	for _, model := range []string{"trained.hone@1", "trained.control@1"} {
		c.score(model, "named.hone", 5)
		c.seal(model)
	}
	if _, err := c.client.NoteTraining(c.ctx, "trained.hone", "1", "named.hone@1"); err != nil {
		t.Fatal(err)
	}
	c.compare(trained, "", "named.hone", 0, 100, "training data")
}

// Only examples that both sides were evaluated on count, each with all its rows.
func TestComparisonPairsExamples(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newTrial(t)
	x := c.arms("x", "eval_set: pool", "")
	const hone, control = "x.hone@1", "x.control@1"
	c.score(hone, "", 10)
	c.score(control, "", 10)
	c.post(hone, "count", "partly", 0, 100, failing(60))
	c.post(control, "count", "partly", 50, 120, failing(70))
	c.post(hone, "count", "apart", 0, 300, failing(0))
	c.post(control, "count", "apart", 300, 600, failing(0))
	c.score(hone, "twice@1", 10)
	for model, failed := range map[string]int{hone: 10, control: 30} {
		c.score(model, "twice@2", failed)
		c.post(model, "count", "clips", 0, 100, func(i int) []string { return failing(failed, fmt.Sprintf(`,"group":"g%d"`, i/10))(i) })
		c.scoreSamples(model, "x.hone", 1, 0, `,"unseen":true`)
		c.score(model, "tasks", failed)
		c.post(model, "find", "tasks", 0, 100, failing(50))

		// Both detectors find every object. In 50 images, one has 10 false detections, and the other 30.
		c.post(model, "find", "boxes", 0, 50, func(i int) []string {
			rows := []string{fmt.Sprintf(`"example":"e%d","object":"true:nut:0","correct":true`, i)}
			if i < failed {
				rows = append(rows, fmt.Sprintf(`"example":"e%d","object":"false:nut:%d","correct":false`, i, failed))
			}
			return rows
		})
		c.seal(model)
	}
	// One seed gives no interval, so look at the examples' part of it.
	margin := func(r verdicts.Result) float64 {
		_, expected, upper := r.Overall.Interval(.05)
		return upper - expected
	}
	if m := margin(c.compare(x, "-", "-", 0, 100)); m < .02 || m > .04 {
		t.Errorf("without a discordant pair in 100 examples, the margin is %v", m)
	}
	c.compare(x, "partly", "partly", .2, 50, "omits the 70 that one side lacks", "may not be better")
	c.refuse(x, "apart", `share fewer than 2 independent examples of "apart"`)
	single, grouped := c.compare(x, "twice", "twice@2", .2, 100), c.compare(x, "clips", "clips", .2, 100)
	if margin(grouped) < 3*margin(single) {
		t.Errorf("the margin of 10 groups is %v, and that of 100 independent examples %v", margin(grouped), margin(single))
	}
	c.compare(x, "x.hone", "x.hone", 0, 4, "not all drawn from the target")
	c.compare(x, "tasks", "tasks", .1, 100)
	c.compare(x, "boxes", "boxes", 50./60-50./80, 50)
	c.compare(x, "", "tasks", .1, 100) // the largest set with examples in common

	metric := c.arms("metric", "eval_set: pool, task: find, metric: iou", "")
	for model, shift := range map[string]float64{"metric.hone@1": .105, "metric.control@1": .005} {
		c.post(model, "find", "test", 0, 100, func(i int) []string {
			return []string{fmt.Sprintf(`"example":"e%d","iou":%v`, i, shift+float64(i)/100)}
		})
		c.seal(model)
	}
	c.compare(metric, "", "test", .1, 100)
	c.refuse([]verdicts.Pair{{Campaign: "metric.hone", Control: "x.control"}}, "", "different metrics")

	// Generated samples differ in their bytes. They are paired by their place, but only if the campaigns share a seed.
	var seeds []verdicts.Pair
	for seed := 1; seed <= 3; seed++ {
		name := fmt.Sprint("seed", seed)
		seeds = append(seeds, c.arms(name, "", fmt.Sprintf("seed: %d, evaluation: {target: 40}", seed))...)
		for arm, failed := range map[string]int{name + ".hone": 20 - 4*seed, name + ".control": 20} {
			c.scoreSamples(arm+"@1", arm+".eval", 1, failed, "")
			c.score(arm+"@1", "test", failed)
			c.seal(arm + "@1")
			c.round(arm, 2)
		}
	}
	// No decision had used a generated version when the models were evaluated on it.
	c.compare(seeds[:1], "seed1.hone.eval@1", "seed1.hone.eval@1", .1, 40)
	c.compare(seeds, "", "seed3.hone.eval", .2, 120)
	c.refuse([]verdicts.Pair{{Campaign: "seed1.hone", Control: "seed2.control"}}, "seed1.hone.eval", "share fewer than")
	one, three := c.compare(seeds[1:2], "test", "test", .08, 100, "not held out"), c.compare(seeds, "test", "test", .08, 100, "not held out")
	if one.Interval != [2]float64{-1, 1} || three.Interval[0] >= 0 || !strings.Contains(one.Scope(), "from chance") || !strings.Contains(three.Scope(), "3 training seeds") {
		t.Errorf("%v: %s\n%v: %s", one.Interval, one.Scope(), three.Interval, three.Scope())
	}
}

// page checks that the text of a page of the web UI has each of want.
func (c *trial) page(path string, want ...string) {
	c.t.Helper()
	body := c.loadPage(path)

	// The wait has a limit, and so has a request on a busy machine. A browser would load either page again.
	isPending := func() bool {
		return strings.Contains(body, `class="empty pending"`) || strings.Contains(body, "<title>Service Unavailable")
	}
	for strings.Contains(path, "wait=1") && isPending() {
		body = c.loadPage(path)
	}

	for _, part := range want {
		if !strings.Contains(body, part) {
			c.t.Errorf("%s lacks %q:\n%s", path, part, body)
		}
	}
}

func (c *trial) loadPage(path string) string {
	c.t.Helper()
	request, _ := http.NewRequestWithContext(c.ctx, http.MethodGet, c.server+path, nil)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		c.t.Fatal(err)
	}
	defer response.Body.Close()

	body, _ := io.ReadAll(response.Body)
	return html.UnescapeString(string(body))
}

// The experiment, the impact of a dataset, the report and the web UI state one verdict, on the held-out set.
func TestOneVerdictEverywhere(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newTrial(t)
	c.arms("x", "eval_set: pool", "")
	c.post("x.hone@0", "count", "test", 100, 300, failing(0)) // other examples
	for version := 1; version <= 2; version++ {
		for arm, failed := range map[string][2]int{"x.hone": {10, 40}, "x.control": {30, 35}} {
			model := fmt.Sprint(arm, "@", version)
			c.round(arm, version)
			c.post(model, "count", "pool", 0, 200, failing(2*failed[0]))
			c.score(model, "test", failed[1]-10*version)
			c.seal(model)
			if _, err := c.client.NoteTraining(c.ctx, arm, fmt.Sprint(version), model); err != nil {
				t.Fatal(err)
			}
		}
	}
	const (
		loss   = " 85.0 %: -5.0 points on 100 held-out examples"
		gain   = " 70.0 %: +20.0 points on 200 examples that are not held out"
		scope  = `on the evaluation set "test". Training runs vary, so 1 run per arm cannot separate`
		warned = "The evaluation set is not held out"
	)
	c.expect("experiment show x", cmdutil.ExitOK, "x.hone@2 count test 100 80.0%", "hone 80.0 %, control"+loss, scope)
	c.expect("experiment show x --eval-set pool", cmdutil.ExitOK, gain, warned)
	c.expect("experiment show x --eval-set tset", cmdutil.ExitFailure)
	if e, err := c.client.Experiment(c.ctx, "x", ""); err != nil || math.Abs(e.Arms[1].Models[0].Difference.Expected-.05) > 1e-9 || e.Arms[1].Models[0].Paired != 100 {
		t.Errorf("the difference is not that of the failure rates: %+v, %v", e, err)
	}
	c.expect("dataset impact x.control@2 x.hone@2 --all", cmdutil.ExitOK, "evaluation set test", "x.hone@2 80.0 %, x.control@2"+loss, "light=low 50 84.0% 80.0% -4.0 points")
	c.expect("dataset impact x.control@2 x.hone@2 --eval-set pool", cmdutil.ExitOK, gain, warned)
	c.expect("dataset impact x.control@2 x.hone@2 --eval-set tset", cmdutil.ExitFailure)
	c.expect("report x.hone --control x.control --to -", cmdutil.ExitOK, "80.0 %, control"+loss, "from 70.0%", "evaluated on different examples")
	c.expect("report x.hone --control x.control --eval-set pool --output json", cmdutil.ExitOK, gain, `"eval_set":"pool"`, `"held_out":false`, warned)
	c.expect("report x.hone --output json", cmdutil.ExitOK, `"exam":"test"`, "x.hone 80.0 %, x.control"+loss)
	c.expect("report x.hone --control= --output json", cmdutil.ExitOK, `"exam":"test"`, "which is held out")
	c.page("/campaigns/x.hone?wait=1", "x.hone 80.0 %, x.control"+loss)
	c.page("/experiments/x?wait=1", "Hone 80.0 %, control"+loss, scope)
	c.page("/campaigns/x.hone?wait=1&exam=pool", gain, warned)

	// Every round's evaluation samples are new, so the arms can be compared only in the same round.
	own := c.arms("own", "", "seed: 1, evaluation: {target: 40}")
	for _, arm := range []string{"own.hone", "own.control"} {
		c.scoreSamples(arm+"@1", arm+".eval", 1, 10, "")
		c.seal(arm + "@1")
		c.round(arm, 2)
	}
	c.scoreSamples("own.hone@2", "own.hone.eval", 2, 20, "")
	c.seal("own.hone@2")
	c.expect("experiment show own", cmdutil.ExitOK, "own.hone@2 count own.hone.eval 40 50.0%", "No comparison: own.hone@2 and own.control@1 share fewer")
	c.expect("report own.hone --control own.control --to -", cmdutil.ExitOK, "in 40 outcomes", "No comparison")
	for _, model := range []string{"own.hone@2", "own.hone@1"} {
		if _, err := c.client.NoteTraining(c.ctx, "own.hone", model[len(model)-1:], model); err != nil {
			t.Fatal(err)
		}
	}
	c.expect("dataset impact own.hone@1 own.hone@2", cmdutil.ExitOK,
		"(synthetic examples), but different examples: not paired", "everything 40 75.0% 50.0% -25.0 points")
	// A version that a decision has used is no longer held out.
	c.scoreSamples("own.control@2", "own.control.eval", 2, 20, "")
	c.scoreSamples("own.control@2", "own.control.eval", 1, 10, "")
	c.seal("own.control@2")
	c.compare(own, "", "own.hone.eval", 0, 40, "not held out", "partly different")
	c.compare(own, "own.hone.eval@2", "own.hone.eval@2", 0, 40)
}
