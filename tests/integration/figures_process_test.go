package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/gpuworker"
	"hone/loop"
	"hone/tests/await"
	"hone/tests/long"
)

// steadyRenderer takes a second for each attempt. In the campaign short, it fails on every fifth sample.
type steadyRenderer struct{}

func (steadyRenderer) Describe() loop.Generator { return loop.Generator{Name: "steady", Version: "1"} }

func (steadyRenderer) Make(_ context.Context, w gpuworker.Work, emit func(uint64, []loop.Member) error) (err error) {
	w.Took(time.Duration(len(w.Samples)) * time.Second)
	for _, s := range w.Samples {
		if w.Unit.Campaign == "short" && s.Name.Index%5 == 4 {
			err = w.Fail(s.Name.Index, errors.New("the scene is missing"))
		} else {
			err = emit(s.Name.Index, []loop.Member{{Ext: "txt", Bytes: fmt.Append(nil, w.Unit.Campaign, s.Name.Key())}})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// figures is a server with five campaigns: tilted, its control uniform, stalled, priced and short.
type figures struct {
	*trial
	signals signals
}

// newFigures runs the campaigns until tilted waits for the approval of its second round, and the others cannot go on.
func newFigures(t *testing.T) figures {
	t.Helper()
	c := figures{trial: newTrial(t)}
	c.signals = signals{c.crew}
	agent, err := gpuworker.NewAgent(gpuworker.AgentOptions{Server: c.server, Name: "steady", Slots: 1, Dir: t.TempDir(), Generators: []gpuworker.Generator{steadyRenderer{}}})
	if err != nil {
		t.Fatal(err)
	}

	ctx, stop := context.WithCancel(c.ctx)
	done := make(chan error)
	go func() { done <- agent.Run(ctx) }()
	t.Cleanup(func() { stop(); <-done })

	const pins = "{slice: {light: low}, share: 0.1, author: ann, reason: dark}, {slice: {light: high}, share: 0.1, author: ann, reason: bright}"
	for _, policy := range []string{"{name: even, strategy: uniform}", "{name: pinned, pins: [" + pins + "]}"} {
		if _, err := c.client.PutPolicy(c.ctx, []byte(policy), api.Because{}); err != nil {
			t.Fatal(err)
		}
	}

	for _, keys := range []string{
		"name: tilted, policy: pinned, generator: steady, samples: 400, rounds: 2, decide: propose, learn_from: [{model_line: tilted, eval_set: pool}]",
		"name: uniform, policy: even, generator: steady, samples: 400, rounds: 2, learn_from: [{model_line: uniform, eval_set: pool}]",
		"name: stalled, policy: even, generator: mistyped, samples: 10",
		"name: priced, policy: even, generator: steady, samples: 20, max_attempts: 1, price: {gpu_hour: 0.9, currency: EUR}",
		"name: short, policy: even, generator: steady, samples: 50, max_attempts: 1",
	} {
		if _, err := c.client.CreateCampaign(c.ctx, []byte("{space: lab, seed: 1, "+keys+"}")); err != nil {
			t.Fatal(err)
		}
	}

	c.awaitCampaign("tilted", "the first proposal", func(now api.Campaign) bool { return now.Proposal != nil })
	c.expect("round approve tilted 1", cmdutil.ExitOK)
	c.await("the first rounds", func() error {
		_, err := c.client.Dataset(c.ctx, "tilted", 1)
		_, other := c.client.Dataset(c.ctx, "uniform", 1)
		return await.That(err == nil && other == nil, err, other)
	})

	scores := filepath.Join(t.TempDir(), "scores.csv")
	if err := os.WriteFile(scores, []byte("sample,worth\n"+c.signals.query("SELECT digest, (light = 'high')::INT + hash(digest) %% 100 / 200 FROM lab.samples WHERE campaign = 'tilted'")), 0o600); err != nil {
		t.Fatal(err)
	}

	c.expect("outcomes push "+scores+" --space lab --model tilted@1 --score worth", cmdutil.ExitOK)

	// Of 20 held-out examples in each light, tilted fails in 6 and 1, and its control in 3 and 9.
	for model, failed := range map[string][2]int{"tilted@1": {6, 1}, "uniform@1": {3, 9}} {
		c.score(model, "pool", 40)
		c.post(model, "count", "test", 0, 40, func(i int) []string { return failing(2 * failed[i%2])(i) })
		c.seal(model)
	}

	c.await("the end of the campaigns", func() error {
		for _, name := range []string{"uniform", "priced", "short"} {
			if now := c.look(name); !now.Ended() {
				return await.That(false, now)
			}
		}
		p := c.look("tilted").Proposal
		return await.That(p != nil && p.Round == 2, p)
	})
	return c
}

var markup = regexp.MustCompile(`(?s)<style>.*?</style>|<[^>]*>`)

// visible returns the words of an HTML page.
func visible(page string) string {
	return strings.Join(strings.Fields(html.UnescapeString(markup.ReplaceAllString(page, " "))), " ")
}

// web returns the words of a page of the web UI, once it has all its slow parts.
func (c figures) web(path string) (text string) {
	c.t.Helper()
	path, query, _ := strings.Cut(path, "?")
	c.await("all of "+path, func() error {
		request, _ := http.NewRequestWithContext(c.ctx, http.MethodGet, c.server+path+"?wait=1&"+query, nil)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			c.t.Fatal(err)
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		text = visible(string(body))
		return await.That(!strings.Contains(text, "Loading…") && !strings.Contains(text, " … "), text)
	})
	return text
}

func (c figures) report(flags string) string {
	c.t.Helper()
	_, page := c.hone(strings.Fields("report --to - " + flags)...)
	return visible(page)
}

// states checks that a text has each part, or with the prefix ! that it lacks it.
func (c figures) states(where, text string, parts ...string) {
	c.t.Helper()
	for _, part := range parts {
		if part, lacks := strings.CutPrefix(part, "!"); strings.Contains(text, part) == lacks {
			c.t.Errorf("%s: %q is there: %t\n%.2500s", where, part, lacks, text)
		}
	}
}

// Commands, JSON, SQL, the report and the web UI give the same figures, and leave out those that do not apply.
func TestFiguresAgreeEverywhere(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newFigures(t)
	overview, status := c.web("/"), c.signals.printed("status")

	for _, want := range []struct {
		name, state, word string
		seconds           float64
		time, cost        string
	}{
		{"tilted", "running", "running", 200, "3.3 min", ""},
		{"uniform", "done", "done", 400, "6.7 min", ""},
		{"stalled", "running", "stalled", 0, "", ""},
		{"priced", "done", "done", 20, "20.0 s", "0.0050 EUR"},
		{"short", "done_short", "done_short", 50, "50.0 s", ""}, // its 40 committed samples took 40 s
	} {
		name, badge := want.name, strings.ReplaceAll(want.word, "_", " ")
		c.awaitCampaign(name, "the meters of "+name, func(now api.Campaign) bool { return now.Spent == want.seconds })
		var shown api.Campaign
		if _, text := c.hone("campaign", "show", name, "-o", "json"); json.Unmarshal([]byte(text), &shown) != nil || shown.State != want.state ||
			(shown.Halt != "") != (want.word == "stalled") || (shown.Cost == nil) != (want.seconds == 0) || want.cost != "" && shown.Cost.Text() != want.cost {
			t.Errorf("%s as JSON: %s", name, text)
		}

		if shown.Halt != "" {
			if _, status := c.hone("status"); strings.Count(status, shown.Halt) != 1 {
				t.Errorf("status must state %q once:\n%s", shown.Halt, status)
			}
		}

		c.signals.holds("state = '%s' AND seconds = %v AND coalesce(spent = 0.005, false) = %t FROM campaigns WHERE campaign = '%s'", want.state, want.seconds, want.cost != "", name)
		show, report, page := c.signals.printed("campaign show "+name), c.report(name), c.web("/campaigns/"+name)
		_, row, _ := strings.Cut(c.web("/"), "ETA Cost ")
		row = regexp.MustCompile(`\b` + name + ` (space|waits|no conn).*?(generator time|EUR|(– ){4}–)`).FindString(row)
		c.states("status", status, name+" "+want.word+" lab", "!halted")
		c.states("campaign show", show, "state "+want.word)
		c.states("report", report, ", "+want.word+".")
		c.states("page", page, name+" "+badge+" ")
		c.states("overview", row, " "+badge+" ")

		switch {
		case want.cost != "":
			c.states("campaign show", show, "took "+want.time, "cost "+want.cost)
			c.states("report", report, "cost "+want.cost+" "+want.time)
			c.states("page", page, "Cost "+want.cost+" "+want.time)
			c.states("overview", row, want.cost)
			c.states("budgets", c.web("/budgets"), want.time+" "+want.cost)
		case want.time != "":
			c.states("campaign show", show, "took "+want.time, "!cost")
			c.states("forecast", c.signals.printed("campaign forecast "+name), want.time+" of generator time")
			c.states("report", report, "generator time "+want.time)
			c.states("page", page, "Generator time "+want.time)
			c.states("overview", row, want.time)
		default:
			c.states("campaign show", show, "!took")
			c.states("report", report, "!generator time", "!0 ms")
			c.states("page", page, "!Generator time", "!Worst", "!Rejected 0")
		}
	}
	c.states("budgets", c.web("/budgets"), "uniform 60%", "tilted 30%", "short 7.5%", "priced 3.0%")

	// Accuracy. The worst slice has only 20 outcomes, and the control's worst is another one.
	c.signals.holds("list(a ORDER BY a) = [0.55, 0.7, 0.85, 0.95] FROM (SELECT round(avg(correct::INT), 2) a FROM lab.outcomes WHERE eval_set = 'test' GROUP BY model_line, light)")
	curves, err := c.client.Accuracy(c.ctx, "tilted", api.AccuracyOptions{})
	if err != nil || curves.Control != "uniform" || curves.Slices[0].Campaign[0].Accuracy != .825 || curves.Slices[0].Control[0].Accuracy != .7 {
		t.Errorf("the accuracy as JSON: %+v, %v", curves, err)
	}
	const verdict = "tilted 82.5 %, uniform 70.0 %"
	c.states("report", c.report("tilted --control uniform"), verdict, "accuracy now 82.5% in 40 outcomes, uniform 70.0%",
		"worst slice now 70.0% light=low, in 20 outcomes, uniform's worst 55.0%")
	c.states("page", c.web("/campaigns/tilted"), verdict, "Real accuracy 82.5% uniform 70.0%", "Worst boosted slice 70.0% of 20 outcomes uniform's worst 55.0%")
	c.states("overview", overview, "82.5% real, version 1 on test control 70.0%")
	c.expect("report tilted --control uniform -o json", cmdutil.ExitOK, verdict, `"accuracy":0.825`)
	c.page("/campaigns/tilted?wait=1", `models/tilted@1?set=test&vs=uniform%401"><b>`+verdict, `models/tilted@1?set=test&vs=uniform%401&where=light%3Dlow">70.0%`,
		`models/uniform@1?result=wrong&set=test&where=light%3Dhigh">55.0%`, `models/tilted@1?result=wrong&set=test" tabindex="-1"><circle class="dot"`)
	c.page("/?wait=1", `models/tilted@1?set=test&vs=uniform%401">82.5%`)

	// 40 % of the outcomes fail, which the strategy uniform does not measure.
	c.states("explain", c.signals.printed("round explain uniform 2"), "Decided from 100 outcomes (", "!failed")
	c.states("page", c.web("/campaigns/uniform"), "from 100 outcomes", "!with a failure rate")
	c.signals.holds("failure_rate IS NULL FROM rounds WHERE campaign = 'uniform' AND round = 2")

	// The space has one factor of two levels, so the change of the mixture is that of one level's share.
	preview, err := c.client.PreviewRound(c.ctx, "tilted", 2)
	if err != nil || preview.Change == nil || preview.Decision.Tilt == nil {
		t.Fatalf("the preview as JSON: %+v, %v", preview, err)
	}
	change := fmt.Sprintf("%.1f", 100**preview.Change)
	c.states("preview", c.signals.printed("round preview tilted"), "change "+change, "of which 40.0% failed")
	c.states("page", c.web("/campaigns/tilted/decisions"), "Change of the mixture "+change, "40.0% fail")
	c.expect("round approve tilted 2", cmdutil.ExitOK)
	c.awaitCampaign("tilted", "the end of tilted", func(now api.Campaign) bool { return now.Ended() })
	moved, _ := strconv.ParseFloat(c.signals.query("SELECT max(s) - min(s) FROM (SELECT avg((light = 'high')::INT) s FROM lab.samples WHERE campaign = 'tilted' GROUP BY round)"), 64)
	if moved < .05 || math.Abs(moved-*preview.Change) > .02 {
		t.Errorf("the preview gave a change of %v, and the samples moved by %v", *preview.Change, moved)
	}
	c.signals.holds("abs(failure_rate - 0.4) < 1e-9 FROM rounds WHERE campaign = 'tilted' AND round = 2")

	// -o names a format, and --to the file.
	file := filepath.Join(t.TempDir(), "json")
	c.expect("report short -o csv", cmdutil.ExitUsage)
	c.expect("report short -o "+file, cmdutil.ExitUsage)
	c.expect("report short --to "+file, cmdutil.ExitOK)
	if page, err := os.ReadFile(file); err != nil || !strings.HasPrefix(string(page), "<!doctype html>") {
		t.Errorf("--to wrote %.50q, %v", page, err)
	}
}
