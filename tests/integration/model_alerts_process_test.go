package integration

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"hone/api"
	"hone/examples/shapes"
	"hone/internal/lists"
	"hone/tests/await"
	"hone/tests/long"
)

const sorterSpace = "{name: parts, factors: [{name: light, levels: [low, day]}]%s}"

// evaluation is a model's result on 1,000 real examples, of which 200 are in low light.
type evaluation struct {
	model, set string
	// inLow and byDay are the numbers of failures.
	inLow, byDay int
	isLate       bool
}

func (c *crew) postEvaluation(e evaluation) {
	c.t.Helper()
	var rows strings.Builder
	for i := range 1000 {
		light, fails := "day", i-200 < e.byDay
		if i < 200 {
			light, fails = "low", i < e.inLow
		}
		fmt.Fprintf(&rows, `{"example":"%s/%d","scenario":{"light":%q},"label":"k%d","correct":%t}`+"\n", e.set, i, light, i%2, !fails)
	}

	options := api.OutcomesOptions{Space: "parts", Model: e.model, EvalSet: e.set, ContentType: "application/x-ndjson"}
	_, err := c.client.PostOutcomes(c.ctx, options, strings.NewReader(rows.String()))
	noError(c.t, err)
	if line, version, _ := strings.Cut(e.model, "@"); !e.isLate {
		_, err = c.client.SealModel(c.ctx, line, version, 1000)
		noError(c.t, err)
	}
}

// awaitRules waits until the open alerts are those of these rules, and returns them.
func (c *crew) awaitRules(rules ...string) (alerts []api.Attention) {
	c.t.Helper()
	c.await(fmt.Sprint("the alerts ", rules), func() error {
		list, _ := c.client.Attention(c.ctx)
		alerts = lists.Filter(list.Items, func(a api.Attention) bool { return a.Rule != "" })
		return await.That(list.Items != nil && slices.Equal(lists.Map(alerts, func(a api.Attention) string { return a.Rule }), rules), list, alerts)
	})
	return alerts
}

func wantSummary(t *testing.T, a api.Attention, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(a.Summary, part) {
			t.Errorf("%q lacks %q", a.Summary, part)
		}
	}
}

func TestAWorseModelIsAnnouncedOnceAcrossAFailoverC49(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c, _ := threeServers(t, patient(t), filepath.Join(t.TempDir(), "lake"))
	c.put(fmt.Appendf(nil, sorterSpace, ""), nil, nil)

	var mu sync.Mutex
	var announced []string
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var message struct{ Data api.AttentionList }
		body, _ := io.ReadAll(r.Body)
		_ = json.Unmarshal(body, &message)
		mu.Lock()
		defer mu.Unlock()
		for _, item := range message.Data.Items {
			announced = append(announced, item.ModelLine+" "+item.Rule)
		}
	}))
	defer chat.Close()
	c.expect("webhook set team "+chat.URL, 0)
	awaitAnnounced := func(want ...string) {
		t.Helper()
		c.await(fmt.Sprint("the announcements ", want), func() error {
			hooks, _ := c.client.Webhooks(c.ctx)
			mu.Lock()
			defer mu.Unlock()
			return await.That(len(announced) >= len(want) && len(hooks.Webhooks) == 1 && hooks.Webhooks[0].Pending == 0, hooks)
		})
		if !slices.Equal(announced, want) {
			t.Fatalf("announced %q, want %q", announced, want)
		}
	}

	for version, inLow := range []int{4, 4, 4, 140} {
		c.postEvaluation(evaluation{model: fmt.Sprint("sorter@", version+1), set: "test", inLow: inLow, byDay: 16})
	}
	worse := c.awaitRules(api.RuleVersion)[0]
	wantSummary(t, worse, "Version 4 of model sorter is worse than version 3", "156 failures instead of 20",
		"light=low it fails on 70.0%")
	fromChat := strings.NewReplacer("@", "@\u200b", "'", "").Replace(worse.Command) // a shell removes the quotes
	c.expect(strings.TrimPrefix(fromChat, "hone "), 7, "sorter@4 is worse than sorter@3")
	awaitAnnounced("sorter version")

	// The new leader announces another line's alert, and not the first again.
	c.expect("alert acknowledge "+worse.Alert+" --reason known", 0)
	c.kill("n1")
	c.expect("alert show "+worse.Alert, 0, "status acknowledged")
	c.expect("alert reopen "+worse.Alert, 0)
	for version, inLow := range []int{4, 4, 4, 140} {
		c.postEvaluation(evaluation{model: fmt.Sprint("welder@", version+1), set: fmt.Sprint("field-", version), inLow: inLow, byDay: 16})
	}
	after := c.awaitRules(api.RuleVersion, api.RuleFailures)
	wantSummary(t, after[1], "fails on 15.6%", "in the set field-*", "up from 2.0%", "either the model or the examples have changed")
	c.expect(strings.TrimPrefix(after[1].Command, "hone "), 0, "where light=low", "4 200 30.0%", "alert: failures")
	awaitAnnounced("sorter version", "welder failures")

	// One line recovers, and the other's bad night is erased.
	c.postEvaluation(evaluation{model: "sorter@5", set: "test", inLow: 4, byDay: 16})
	c.expect("outcomes delete --space parts --where eval_set='field-3' --reason request --yes", 0)
	c.awaitRules()
	table, err := c.client.SQL(c.ctx, "SELECT model_line, count(ended_at), (SELECT list(failures ORDER BY night) FROM model_history h "+
		"WHERE h.model_line = a.model_line)::VARCHAR FROM alerts a GROUP BY 1 ORDER BY 1", 0)
	noError(t, err)
	if got, want := fmt.Sprint(table.Rows), "[[sorter 1 [20, 20, 20, 156, 20]] [welder 1 [20, 20, 20]]]"; got != want {
		t.Errorf("SQL has %s, want %s", got, want)
	}
}

func TestLateResultsOfOneVersionAreNightsOfItsHistory(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.start("server")
	c.put(fmt.Appendf(nil, sorterSpace, ", failure_limits: [{slice: {light: low}, at_most: 0.1, reason: safety}]"), nil, nil)

	// An audit of hard examples is a series of its own, and the deployed version gets each day's labels.
	c.postEvaluation(evaluation{model: "sorter@1", set: "field@1", inLow: 4, byDay: 16})
	c.postEvaluation(evaluation{model: "sorter@1", set: "audit", inLow: 4, byDay: 400, isLate: true})
	for day, inLow := range []int{4, 4, 140} {
		c.postEvaluation(evaluation{model: "sorter@1", set: fmt.Sprint("field@", day+2), inLow: inLow, byDay: 16, isLate: true})
	}
	alerts := c.awaitRules(api.RuleFailures, api.RuleLimit)
	wantSummary(t, alerts[0], "The model has not changed")
	wantSummary(t, alerts[1], "with light=low", "above the limit of 10.0% (safety)")
	c.expect(strings.TrimPrefix(alerts[1].Command, "hone "), 0, "where light=low", "1 200 30.0%", "--eval-set audit")

	history, err := c.client.ModelHistory(c.ctx, "sorter", api.HistoryOptions{Where: []string{"label=k0", "light=low"}})
	noError(t, err)
	if got := lists.Map(history.Points, func(p api.HistoryPoint) float64 { return p.Accuracy }); len(got) != 4 || got[0] != .98 || got[3] > .31 {
		t.Errorf("the accuracies of a class in low light are %v", got)
	}

	response, err := http.Get(c.server + "/metrics")
	noError(t, err)
	defer response.Body.Close()
	if metrics, _ := io.ReadAll(response.Body); !strings.Contains(string(metrics), `hone_alerts{model_line="sorter",rule="limit",space="parts"} 1`) {
		t.Error("no metric has the alert")
	}

	c.put(fmt.Appendf(nil, sorterSpace, ""), nil, nil)
	c.awaitRules(api.RuleFailures)
}

func TestACampaignSaysWhatItCannotRepairAndWhenItHasEnded(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.worker("w", 1)
	c.start("server", "w")
	c.put(shapes.SpaceDocument, []string{"{name: quick, minimum_rows: 200}"},
		[]string{"{name: c, space: shapes, policy: quick, generator: shapes, samples: 50, rounds: 5, learn_from: [{model_line: net}]}"})

	// Real examples fail in low light, and synthetic ones never do.
	post := func(version int) {
		var rows strings.Builder
		for i := range 800 {
			light, origin := []string{"low", "day"}[i%2], []string{"real", "synthetic"}[i/400]
			fails := light == "low" && origin == "real" && i%4 == 0
			fmt.Fprintf(&rows, `{"example":"%d","scenario":{"light":%q},"origin":%q,"correct":%t}`+"\n", i, light, origin, !fails)
		}
		options := api.OutcomesOptions{Space: "shapes", Model: fmt.Sprint("net@", version), ContentType: "application/x-ndjson"}
		_, err := c.client.PostOutcomes(c.ctx, options, strings.NewReader(rows.String()))
		noError(t, err)
	}
	night := func(version int) {
		c.await("the round's samples", func() error {
			_, err := c.client.Dataset(c.ctx, "c", min(version, 5))
			return err
		})
		post(version)
		c.expect("campaign show c", 0, map[bool]string{true: fmt.Sprint("judged: net@", version), false: "done"}[version < 5])
		c.expect(fmt.Sprintf("model seal net@%d --rows 800", version), 0)
	}

	night(1)
	c.expect("campaign show c", 0, "real accuracy 75.0%", "has one evaluation", "has no observations")
	c.expect("outcomes show net@1 --space shapes", 0, "Of the 400 on real examples, 25.0% failed")
	night(2)
	night(3)
	wantSummary(t, c.awaitRules(api.RuleGenerator)[0], "generator shapes of campaign c needs a change", "light=low", "50.0% of the real")
	night(4)
	night(5)
	night(6) // training continues, although the campaign has ended
	ended := c.awaitRules(api.RuleEnded)[0]
	c.expect(strings.TrimPrefix(ended.Command, "hone "), 0)
	c.awaitRules(api.RuleGenerator)
}
