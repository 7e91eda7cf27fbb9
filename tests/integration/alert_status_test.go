package integration

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"hone/api"
	"hone/internal/lists"
	"hone/tests/await"
	"hone/tests/long"
)

// raiseAlert creates the space NAME of the owner vision, and returns the ID of an alert on the model line NAME.
func (c *crew) raiseAlert(client *api.Client, name, visibility string) string {
	c.t.Helper()
	const space = "{name: %s, owner: vision, visibility: %s, factors: [{name: light, levels: [low, day]}], " +
		"failure_limits: [{at_most: 0.1}]}"
	_, err := client.PutSpace(c.ctx, fmt.Appendf(nil, space, name, visibility))
	noError(c.t, err)

	rows := lists.Tabulate(30, func(i int) string { return fmt.Sprintf(`{"example":"<%d>.png","correct":false}`, i) })
	options := api.OutcomesOptions{Space: name, Model: name + "@1"}
	_, err = client.PostOutcomes(c.ctx, options, strings.NewReader(strings.Join(rows, "\n")))
	noError(c.t, err)
	_, err = client.SealModel(c.ctx, name, "1", 30)
	noError(c.t, err)

	var alert *api.Alert
	c.await("the alert", func() error {
		list, _ := client.Alerts(c.ctx, api.AlertOptions{})
		alert = lists.Find(list.Alerts, func(a *api.Alert) bool { return a.Space == name })
		return await.That(alert != nil, alert)
	})
	return alert.ID
}

func TestOnlyItsOwnerActsOnAnAlert(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	g := newGuarded(t)
	ann := g.token("ann", api.RoleTuner, "vision")
	bob := g.token("bob", api.RoleTuner, "speech")
	public := g.raiseAlert(api.NewWithToken("", ann), "sorter", "public")
	const accept = `{"status":"acknowledged","reason":"known"}`
	g.wants(403, bob, "POST /v1/alerts/"+public, accept)
	private := g.raiseAlert(api.NewWithToken("", ann), "welder", "private")

	wantOpen := func(want int) {
		t.Helper()
		var list api.AttentionList
		noError(t, json.Unmarshal([]byte(g.wants(200, ann, "GET /v1/attention", "")), &list))
		inMetric := strings.Count(g.wants(200, g.client.Token, "GET /metrics", ""), `rule="limit"`)
		if list.Total != want || inMetric != want {
			t.Errorf("%d alerts need attention, and the metric has %d, want %d", list.Total, inMetric, want)
		}
	}
	prints := func(command, want string) {
		t.Helper()
		if got := g.output(ann, strings.Fields(command)...); !strings.Contains(got, want) {
			t.Errorf("hone %s lacks %q:\n%s", command, want, got)
		}
	}

	g.wants(404, bob, "POST /v1/alerts/"+private, accept)
	g.wants(404, bob, "GET /alerts/"+private, "")
	g.wants(422, ann, "POST /v1/alerts/"+public, `{"status":"acknowledged"}`)
	g.wants(422, ann, "POST /v1/alerts/"+public, `{"status":"silenced","reason":"no end"}`)
	prints("status", "Alert "+public)
	prints("alert show "+public, "<0>.png")
	g.wants(200, ann, "GET /alerts/"+public+"?wait=1", "", "&lt;0&gt;.png")
	wantOpen(2)

	prints("alert acknowledge "+public+" --reason <known> --author eve", "Acknowledged by ann")
	prints("alert silence "+private+" --for 7d --reason lamp", "Silenced by ann")
	wantOpen(0)
	prints("alert", "silenced")
	alerts, err := api.NewWithToken("", ann).SQL(g.ctx, "SELECT status, author, reason FROM alerts", 0)
	noError(t, err)
	requireOutput(t, fmt.Sprint(alerts.Rows), "[silenced ann lamp]")
	for _, page := range []string{"/attention", "/alerts/" + public, "/models/sorter"} {
		g.wants(200, ann, "GET "+page+"?wait=1", "", "Acknowledged by ann", "&lt;known&gt;")
	}

	prints("alert reopen "+public, "Reopened by ann")
	wantOpen(1)
}
