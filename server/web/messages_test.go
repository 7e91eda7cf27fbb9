package web

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/space"
)

// This file tests that what the pages say is true, and in the visitor's terms.

func TestAWrongLinkGetsAPage(t *testing.T) {
	h, _ := newUI(map[string]any{"GET /docs": "the documentation"})

	expect(t, visit(h, "/nope", nil, "Accept", "text/html"), http.StatusNotFound, "<h1>Not found", "There is no page /nope.", "!data-live")
	expect(t, visit(h, "/docs", nil, "Accept", "text/html"), http.StatusOK, "the documentation")
	expect(t, visit(h, "/nope", nil), http.StatusNotFound, `"status":404`, "!<h1>")
	expect(t, visit(h, "/v1/nope", nil, "Accept", "text/html"), http.StatusNotFound, `"status":404`, "!<h1>")
}

func TestATransferNamesTheNewLeaderBeforeTheOldOneKnowsIt(t *testing.T) {
	h, _ := newUI(map[string]any{"POST /v1/cluster/transfer": api.Cluster{}})
	w := visit(h, "/cluster/transfer?to=n2", url.Values{}, "Accept", "application/json")
	expect(t, w, http.StatusOK, "Node n2 is now the leader.")
}

func TestARejectedFormShowsNoPathOfTheAPI(t *testing.T) {
	for field, want := range map[string]string{"pins[0].slice.light": "bad", "samples[0]": "bad", "reason": "reason: bad"} {
		h, _ := newUI(map[string]any{"POST /v1/campaigns/c/pause": api.ProblemFrom(invalid.Errorf(field, "bad"))})
		w := visit(h, "/campaigns/c/pause", url.Values{}, "Accept", "application/json")
		expect(t, w, http.StatusUnprocessableEntity, `"message":"`+want+`"`)
	}
}

func TestOnlyATunerOfItsOwnerIsOfferedToRetireAVersion(t *testing.T) {
	for owner, want := range map[string]string{"vision": "d/1/retire", "speech": "!d/1/retire"} {
		h, _ := newUI(map[string]any{
			"GET /v1/whoami":     api.Identity{Caller: api.Caller{Role: api.RoleTuner, Owners: []string{owner}}},
			"GET /v1/datasets/d": api.DatasetList{Datasets: []api.Dataset{{Name: "d", Version: 1}}},
			"GET /v1/owners":     api.OwnershipList{Owners: []api.Ownership{{Kind: "dataset", Name: "d", Owner: "vision"}}},
		})
		expect(t, visit(h, "/datasets/d", nil), http.StatusOK, want)
	}
}

func TestTheCostOfADeletedCampaignHasNoLink(t *testing.T) {
	h, _ := newUI(map[string]any{
		"GET /v1/budgets": api.BudgetList{},
		"GET /v1/costs":   api.CostReport{Rows: []api.CostRow{{Campaign: "kept"}, {Campaign: "gone", Deleted: true}}},
	})
	expect(t, visit(h, "/budgets", nil), http.StatusOK, "campaigns/kept", "!campaigns/gone", ">deleted<")
}

func TestASilenceTakesWeeksAndSpaces(t *testing.T) {
	h, _ := newUI(map[string]any{"POST /v1/alerts/a": func(_ http.ResponseWriter, r *http.Request) any {
		var change api.SetAlertStatus
		_ = json.NewDecoder(r.Body).Decode(&change) // the period below would be wrong
		until, _ := time.Parse(time.RFC3339, change.SilencedUntil)
		return api.Alert{Status: time.Until(until).Round(time.Hour).String()}
	}})
	for period, want := range map[string]string{"2w": "336h", " 7d ": "168h", "7 days": "168h", "1 week": "168h", "12 Hours": "12h"} {
		w := visit(h, "/alerts/a/status", url.Values{"for": {period}}, "Accept", "application/json")
		expect(t, w, http.StatusOK, want)
	}
	expect(t, visit(h, "/alerts/a/status", url.Values{"for": {"9999w"}}), http.StatusUnprocessableEntity)
}

func TestTheOverviewLinksToMutedAlerts(t *testing.T) {
	h, f := newCampaignUI(2)
	f.set("GET /v1/fleet", api.Fleet{})
	f.set("GET /v1/attention", api.AttentionList{})
	expect(t, visit(h, "/", nil), http.StatusOK, "!attention#muted")

	f.set("GET /v1/alerts", api.AlertList{Alerts: []api.Alert{{ID: "a", Status: api.AlertSilenced}}})
	expect(t, visit(h, "/", nil), http.StatusOK, `attention#muted">1 acknowledged or silenced alert<`)
}

func TestAWithdrawalReturnsToTheFilteredList(t *testing.T) {
	h, f := newCampaignUI(2)
	const filters = "round=1&amp;where=part%3Dlevel-1"
	const sample = "/campaigns/c/samples/r1-t0-i0-a0"
	expect(t, visit(h, "/campaigns/c/samples?wait=1&round=1&where=part=level-1", nil), http.StatusOK, sample+"?"+filters)
	expect(t, visit(h, sample+"?round=1&where=part=level-1", nil), http.StatusOK, sample+"/withdraw?"+filters)

	for notReplaced, want := range map[string]string{"": "generates a replacement", "campaign c is closed": "Nothing replaces it"} {
		f.set("POST /v1/samples/withdraw", api.Withdrawn{NotReplaced: notReplaced})
		w := visit(h, sample+"/withdraw?round=1&where=part=level-1", url.Values{"digest": {loop.Digest{}.String()}})
		list := "/" + strings.TrimLeft(w.Header().Get("Location"), "./")
		expect(t, visit(h, list, nil), http.StatusOK, want, "Clear filters")
	}
}

func TestEachRowOfAProposalHasTheReasonOfItsComponent(t *testing.T) {
	h, f := newCampaignUI(2)
	curriculum := api.Component{Domain: "train", Number: 1, Name: "curriculum", Over: string(space.OverCurriculum)}
	curriculum.Reason = &space.Reason{Sentence: "The model is weak on rare levels."}
	f.set("GET /v1/campaigns/c/rounds/2/preview", api.Preview{
		Round:    2,
		Digest:   loop.Digest{1},
		Decision: &api.Decision{Components: []api.Component{{Domain: "evaluation", Number: 1}, curriculum}},
		Slices:   []api.ShareChange{{Name: "the steered part", To: 0.4, Components: []int{1}}},
	})

	w := visit(h, "/campaigns/c/decisions?wait=1", nil)

	expect(t, w, http.StatusOK, `the steered part<span class="note lines">The model is weak on rare levels.`)
}

func TestACampaignsCountsAreExactAndIncludeEvaluation(t *testing.T) {
	h, f := newCampaignUI(2)
	campaign := f.responses["GET /v1/campaigns/c"].(api.Campaign)
	campaign.Counts = api.Counts{Committed: 10_000, Requested: 10_040}
	campaign.Evaluation = &api.Counts{Committed: 200, Requested: 600}
	f.set("GET /v1/campaigns/c", campaign)
	f.set("GET /v1/campaigns/c/rounds/1", api.Round{Decision: &api.Decision{
		Components:   []api.Component{{Domain: "train"}},
		EvidenceRows: 111,
		FailureRate:  0.12,
	}})

	expect(t, visit(h, "/campaigns/c?wait=1", nil), http.StatusOK,
		"10,000 <small>of 10,040", "200 of 600 for evaluation", "12.0% (newer models weigh more)")
}

func TestAnAlertSaysThatItHasEnded(t *testing.T) {
	ended := api.Alert{Until: "2030-01-02T03:04:00Z", ChangedTo: api.AlertAcknowledged, Author: "ann"}
	var out strings.Builder

	err := templates()["history"].ExecuteTemplate(&out, "alert-foot", ended)

	if err != nil || !strings.Contains(out.String(), "Ended at 2030-01-02") || !strings.Contains(out.String(), "by ann") {
		t.Errorf("%s, %v", &out, err)
	}
}
