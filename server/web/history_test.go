package web

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
)

var firstNight = time.Date(2026, 1, 1, 2, 0, 0, 0, time.UTC)

// nightlyHistory returns the history of a line with a night every interval. Night N, counted from 1, has the version N,
// which was trained on round N of the campaign c.
func nightlyHistory(line string, nights int, interval time.Duration) *api.ModelHistory {
	h := &api.ModelHistory{ModelLine: line, HistorySeries: api.HistorySeries{Space: "parts", EvalSet: "field"}}
	h.Series = []api.HistorySeries{h.HistorySeries}
	for n := 1; n <= nights; n++ {
		h.Points = append(h.Points, api.HistoryPoint{
			At:           firstNight.Add(time.Duration(n-1) * interval).Format(time.RFC3339),
			ModelVersion: fmt.Sprint(n),
			EvalSets:     []string{fmt.Sprint("field@", n)},
			Rows:         1000,
			Accuracy:     .9,
			Lower:        .88,
			Upper:        .92,
			Campaign:     "c",
			Round:        n,
			Samples:      200,
		})
	}
	return h
}

// newHistoryUI returns the UI of some lines. Their only slice is light=low, which lacks the first night, and has as
// many samples as the number of its round.
func newHistoryUI(histories ...*api.ModelHistory) (*Handler, *fakeAPI) {
	h, f := newUI(map[string]any{
		"GET /v1/spaces/parts": api.Definition{Document: "name: parts\nfactors: [{name: light, levels: [low, day]}]"},
	})

	var models api.ModelList
	for _, history := range histories {
		models.Models = append(models.Models, api.Model{ModelLine: history.ModelLine, Version: "1"})
		f.set("GET /v1/models/"+history.ModelLine+"/history", func(_ http.ResponseWriter, r *http.Request) any {
			out := *history
			out.Slice = strings.Join(r.URL.Query()["where"], conjunction)
			if out.Slice != "" {
				out.Points = slices.Clone(out.Points[1:])
				for i := range out.Points {
					out.Points[i].SliceSamples = new(int64(out.Points[i].Round))
				}
			}
			return out
		})
	}
	f.set("GET /v1/models", models)
	return h, f
}

const historyPage = "/models/detector?wait=1"

func TestAHistoryIsDatedUnlessItsNightsShareDates(t *testing.T) {
	h, _ := newHistoryUI(nightlyHistory("detector", 365, day))
	expect(t, visit(h, historyPage, nil), http.StatusOK,
		"by date", ">Apr 2026<", "detector@365, 31 Dec 2026: 90.0% (88.0% to 92.0%) of 1,000 outcomes", "!night 365")

	h, _ = newHistoryUI(nightlyHistory("detector", 60, time.Second))
	expect(t, visit(h, historyPage, nil), http.StatusOK, "by night,", "detector@60, night 60:", "!Jan 2026")

	rerun := nightlyHistory("detector", 10, day)
	rerun.Points[5].At = rerun.Points[4].At
	h, _ = newHistoryUI(rerun)
	expect(t, visit(h, historyPage, nil), http.StatusOK, "by date")
}

func TestAHistoryShowsTheChosenNumberOfNights(t *testing.T) {
	history := nightlyHistory("detector", 400, day)
	history.Alerts = []api.Alert{
		{Rule: api.RuleFailures, Since: history.Points[0].At, Until: history.Points[50].At, Summary: "Ended."},
		{Rule: api.RuleLimit, Since: history.Points[0].At, Summary: "Lasting."},
	}
	h, _ := newHistoryUI(history)
	expect(t, visit(h, historyPage, nil), http.StatusOK, "!detector@35,", "detector@36,", "Ended.", "Lasting.")
	expect(t, visit(h, historyPage+"&nights=30", nil), http.StatusOK,
		"!detector@370,", "detector@371,", "!Ended.", "Lasting.")
}

func TestMarksLeadToAlertsAndDifferences(t *testing.T) {
	history := nightlyHistory("detector", 10, time.Minute)
	history.Alerts = []api.Alert{
		{Rule: api.RuleFailures, Since: history.Points[2].At, Until: history.Points[6].At, Summary: "It <fails>. Why."},
		{
			Rule:    api.RuleDrift,
			Since:   history.Points[8].At,
			Summary: "Darker.",
			Command: "hone space drift parts",
			Slice:   "light=low",
		},
	}
	history.Changes = []api.HistoryChange{
		{At: history.Points[3].At, Campaign: "c", Round: 5, Kind: "policy", After: "p@2", Difference: "floor <0.3>"},
	}
	h, _ := newHistoryUI(history)
	page := visit(h, historyPage, nil)
	expect(t, page, http.StatusOK, "1 open alert<",
		"<title>Night 3 to night 7: It &lt;fails&gt;.</title>", `<rect x="25%" width="40%"`,
		"<title>Since night 9: Darker.</title>", `<rect x="85%" width="15%"`,
		"hone space drift parts", "where=light%3Dlow",
		"<title>Night 5: The policy changed in round 5 of c to p@2.</title>", "<pre>floor &lt;0.3&gt;</pre>")

	marks := regexp.MustCompile(`href="#((?:alert|change)-\w+)"`).FindAllStringSubmatch(page.Body.String(), -1)
	if len(marks) != 3 {
		t.Fatalf("%d marks, want 3", len(marks))
	}
	for _, mark := range marks {
		expect(t, page, http.StatusOK, `<li id="`+mark[1]+`"`)
	}
}

func TestASlicesHistoryHasItsSamplesAndLeadsToItsFailures(t *testing.T) {
	h, f := newHistoryUI(nightlyHistory("detector", 10, time.Minute))
	expect(t, visit(h, historyPage, nil), http.StatusOK, `<option value="light=low">`, "!in the slice")
	expect(t, visit(h, historyPage+"&where=light=low", nil), http.StatusOK,
		"Real accuracy in light=low", "detector@2, night 2:", "the slice has 7 of 200 new samples", ">0–10<",
		"models/detector@7?result=wrong&amp;set=field%407&amp;where=light%3Dlow")

	visit(h, historyPage+"&where=light=low+∧+part=nut", nil)
	calls := f.calls("/v1/models/detector/history")
	if where := calls[len(calls)-2].URL.Query()["where"]; len(where) != 2 {
		t.Errorf("a conjunction is requested as %q, want two predicates", where)
	}
}

func TestAControlIsDrawnOnTheNightsOfTheSameExamples(t *testing.T) {
	control := nightlyHistory("control", 10, time.Second)
	control.Points = control.Points[4:]
	control.Points[5].Accuracy = .75
	h, _ := newHistoryUI(nightlyHistory("detector", 10, time.Minute), control)
	expect(t, visit(h, historyPage, nil), http.StatusOK, `<option value="control">`, "!control@")
	expect(t, visit(h, historyPage+"&vs=control", nil), http.StatusOK,
		"control@5, night 5:", ">75.0%</a></b>", "single run")
}

func TestOnAFixedSetAControlIsDrawnOnTheSameDates(t *testing.T) {
	own := nightlyHistory("detector", 10, day)
	control := nightlyHistory("control", 12, day)
	for i := range control.Points {
		control.Points[i].ModelVersion += "b"
	}
	for _, history := range []*api.ModelHistory{own, control} {
		for i := range history.Points {
			history.Points[i].EvalSets = []string{"test"}
		}
	}
	h, _ := newHistoryUI(own, control)
	expect(t, visit(h, historyPage+"&vs=control", nil), http.StatusOK, "control@3b, 3 Jan 2026:", "!control@12b")
}

func TestAHistoryWithoutDataSaysWhy(t *testing.T) {
	empty := nightlyHistory("detector", 0, day)
	empty.Notes = []string{"No sealed version has outcomes."}
	h, f := newHistoryUI(empty, nightlyHistory("single", 1, day))
	expect(t, visit(h, historyPage, nil), http.StatusOK, "No results on real examples", empty.Notes[0])
	expect(t, visit(h, "/models/single?wait=1", nil), http.StatusOK, "single@1, night 1:", "!NaN")
	expect(t, visit(h, "/models/missing", nil), http.StatusNotFound, "no model line")

	f.set("GET /v1/models/detector/history", api.NewProblem(http.StatusNotFound, "it has results only on test"))
	expect(t, visit(h, "/models/single?wait=1&vs=detector", nil), http.StatusOK,
		"single@1,", "No comparison: It has results")
	expect(t, visit(h, historyPage, nil), http.StatusOK, "has results only on test", "Show the default history")
}

func TestAnAlertLeadsToThePageOfItsSubject(t *testing.T) {
	for want, alert := range map[string]api.Attention{
		`href="./models/detector?space=parts"`: {Rule: api.RuleFailures, ModelLine: "detector", Space: "parts"},
		`href="./campaigns/c/decisions#drift"`: {Rule: api.RuleDrift, Space: "parts"},
		`href="./datasets/d/7?a=b"`:            {Rule: api.RulePhotographs, Command: "hone open 'datasets/d/7?a=b'"},
		"<code>hone space drift unused":        {Rule: api.RuleDrift, Command: "hone space drift unused"},
	} {
		alert.Kind = api.AttentionReview
		alert.Summary = "It fails on 9.5%. The mixture is harder."
		h, _ := newUI(map[string]any{
			"GET /v1/attention": api.AttentionList{Items: []api.Attention{alert}, Total: 1},
			"GET /v1/campaigns": api.CampaignList{Campaigns: []api.CampaignSummary{
				{Name: "c", Space: "parts@2", State: api.CampaignRunning},
				{Name: "ended", Space: "parts@1", State: api.CampaignDone},
			}},
		})
		expect(t, visit(h, "/attention", nil), http.StatusOK,
			want, `9.5%. <span class="note">The mixture is harder.</span>`)
	}
}
