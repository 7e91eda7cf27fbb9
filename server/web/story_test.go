package web

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/internal/lists"
	"hone/loop/roundnote"
	"hone/loop/space"
)

const (
	honePage    = "/campaigns/e.hone?wait=1"
	controlPage = "/campaigns/e.control?wait=1"
)

// newExperimentUI returns the UI of the campaigns e.hone and e.control in a state, each with 48 queued samples. It
// also returns the decision of e.hone, which only sample scores have steered.
func newExperimentUI(state string) (*Handler, *fakeAPI, *api.Decision) {
	h, f := newCampaignUI(2)
	base := []api.Component{{Domain: "train", Name: "everything", Share: 1, Quota: 300}}
	tilted := &api.Decision{
		Components: base,
		Tilt:       &api.Tilt{Scores: 600},
		Advice:     &api.Advice{},
		Notes:      []string{roundnote.Sentence(roundnote.ScoresUnverified.With()), "Another note."},
	}

	memberships := map[string]api.Membership{
		"e.hone":    {Experiment: "e", Arm: "hone", Counterpart: "e.control"},
		"e.control": {Experiment: "e", Arm: "control", Counterpart: "e.hone"},
	}
	var list api.CampaignList
	for name, decision := range map[string]*api.Decision{"e.hone": tilted, "e.control": {Components: base}} {
		campaign := api.Campaign{Name: name, State: state, Space: "s@1", Policy: "p@1"}
		campaign.Membership = memberships[name]
		campaign.Round = 1
		campaign.Committed = 300
		route := "GET /v1/campaigns/" + name
		f.set(route, campaign)
		f.set(route+"/rounds/1", api.Round{Decision: decision})
		f.set(route+"/review", api.ReviewQueue{Campaign: name, Pending: 48})
		summary := api.CampaignSummary{Name: name, State: state, Progress: &api.CampaignProgress{}}
		list.Campaigns = append(list.Campaigns, summary)
	}
	f.set("GET /v1/campaigns", func(_ http.ResponseWriter, r *http.Request) any {
		differs := func(c api.CampaignSummary) bool { return !strings.Contains(c.Name, r.FormValue("name")) }
		return api.CampaignList{Campaigns: slices.DeleteFunc(slices.Clone(list.Campaigns), differs), Totals: new(api.CampaignTotals)}
	})

	alone := api.SliceCurves{
		Campaign: []api.AccuracyPoint{{Round: 1, Accuracy: 0.8, Lower: 0.777, Upper: 0.9}},
		Real:     &api.FailureRate{Rows: 1000, Rate: 0.2},
	}
	compared := alone
	compared.Control = alone.Campaign
	f.set("GET /v1/campaigns/e.control/accuracy", api.Accuracy{Slices: []api.SliceCurves{alone}})
	f.set("GET /v1/campaigns/e.hone/accuracy",
		api.Accuracy{Control: "e.control", Verdict: "The verdict", Slices: []api.SliceCurves{compared}})
	return h, f, tilted
}

func TestACampaignsPageRunsFromTheVerdictToTheAdvice(t *testing.T) {
	h, _, _ := newExperimentUI(api.CampaignDone)
	page := visit(h, honePage, nil).Body.String()

	previous := -1
	for _, part := range []string{"<h1>", "The verdict", `id="totals"`, `id="accuracy"`, `id="tilt"`, `id="advice"`} {
		at := strings.Index(page, part)
		if at < previous || strings.Count(page, part) != 1 {
			t.Fatalf("%s is missing, repeated or too early:\n%s", part, page)
		}
		previous = at
	}
}

func TestARoundSaysWhatSteeredIt(t *testing.T) {
	h, _, _ := newExperimentUI(api.CampaignDone)
	expect(t, visit(h, honePage, nil), http.StatusOK,
		"round 1 generated", "steered by 600 sample scores<", "!everything", "!Real against synthetic")
	expect(t, visit(h, controlPage, nil), http.StatusOK, "not steered", "everything")

	h, _, decision := newExperimentUI(api.CampaignRunning)
	decision.EvidenceRows = 50
	boost := api.Component{Domain: "train", Name: "part=level-1", Slice: map[string]string{"part": "level-1"}}
	decision.Components = append(decision.Components, boost)
	expect(t, visit(h, honePage, nil), http.StatusOK,
		"round 1 generates", "600 sample scores and 50 outcomes", "and tilted by the sample scores", "part=level-1")
}

func TestOnlyACampaignWithoutAControlIsAdvisedToCompare(t *testing.T) {
	const advice = "Compare the model with a control"
	h, _, _ := newExperimentUI(api.CampaignDone)
	expect(t, visit(h, honePage, nil), http.StatusOK, "!"+advice, "Another note.")

	h, f, decision := newExperimentUI(api.CampaignDone)
	f.set("GET /v1/campaigns/e.control/rounds/1", api.Round{Decision: decision})
	expect(t, visit(h, controlPage, nil), http.StatusOK, advice)
}

func TestAControlsPageLeadsToTheComparison(t *testing.T) {
	h, _, _ := newExperimentUI(api.CampaignDone)
	expect(t, visit(h, controlPage, nil), http.StatusOK, `the control for <a href="../campaigns/e.hone">`)
	expect(t, visit(h, honePage, nil), http.StatusOK, "!the control for")
}

func TestAnEndedCampaignAsksForNoReviews(t *testing.T) {
	for state, not := range map[string]string{api.CampaignRunning: "", api.CampaignPaused: "", api.CampaignDone: "!"} {
		h, _, _ := newExperimentUI(state)
		expect(t, visit(h, honePage, nil), http.StatusOK, not+">48<", "e.hone/review")
		expect(t, visit(h, "/review?wait=1", nil), http.StatusOK, not+">48<", not+"Review e.hone", "e.hone/review")
	}
}

func TestTwoRunsAreShownWithoutIntervals(t *testing.T) {
	h, _, _ := newExperimentUI(api.CampaignDone)
	expect(t, visit(h, honePage, nil), http.StatusOK, "!<polygon", "!77.7%", "!95% interval", "a single run")
	expect(t, visit(h, controlPage, nil), http.StatusOK, "<polygon", "77.7%", "95% interval", "!a single run")
}

func TestTheStoryIsOfTheSliceWithMostSamplesThatIsStillBoosted(t *testing.T) {
	of := func(level string) map[string]string { return map[string]string{"part": level} }
	decision := &api.Decision{
		Memory: []api.Memory{
			{Name: "part=nut", Slice: of("nut"), Samples: 100},
			{Name: "part=noise", Slice: of("noise"), Samples: 900, Quarantined: true},
		},
		Components: []api.Component{
			{Domain: "train", Slice: of("nut"), Quota: 50, Reason: &space.Reason{Failures: 3}},
			{Domain: "train", Slice: of("bolt"), Quota: 200, Reason: &space.Reason{Failures: 3}},
			{Domain: "train", Over: "curriculum", Quota: 150, Reason: &space.Reason{}},
			{Domain: "train", Slice: of("pinned"), Quota: 500, Reason: &space.Reason{Asked: true}},
		},
	}

	got := lists.Map(boostedSlices(decision, 4), func(m api.Memory) string { return m.Name })
	if want := []string{"part=bolt", "part=nut", "everything", "part=noise"}; !slices.Equal(got, want) {
		t.Errorf("the slices are %q, want %q", got, want)
	}
}

func TestTheChartOfAQuarantinedSliceSaysWhyItIsLow(t *testing.T) {
	h, f := newCampaignUI(3)
	decision := f.responses["GET /v1/campaigns/c/rounds/1"].(api.Round).Decision
	decision.Memory = []api.Memory{{Slice: map[string]string{"part": "level-2"}, Quarantined: true, Sentence: "It did not improve."}}

	const badge = `title="It did not improve.">more samples did not help`
	if n := strings.Count(complete(h, ""), badge); n != 1 {
		t.Errorf("%d charts have the badge, want 1", n)
	}
}
