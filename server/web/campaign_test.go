package web

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/tests/long"
)

// newCampaignUI returns the UI of a campaign c of the owner vision, whose second round waits for approval. Each of its
// lists has n entries.
func newCampaignUI(n int) (*Handler, *fakeAPI) {
	var (
		levels    []string
		decision  = &api.Decision{Tilt: &api.Tilt{}}
		preview   = api.Preview{Round: 2, Digest: loop.Digest{1}, Decision: decision}
		curve     []api.AccuracyPoint
		accuracy  = api.Accuracy{Control: "control"}
		proposals api.ProposalList
		queue     = api.ReviewQueue{Pending: n}
		samples   api.SampleList
		models    api.ModelList
		overrides []string
	)

	for i := range n {
		level := fmt.Sprintf("level-%d", i)
		slice, name := map[string]string{"part": level}, "part="+level
		levels = append(levels, fmt.Sprintf("%s: %g", level, 1/float64(n)))
		decision.Components = append(decision.Components, api.Component{Domain: "train", Number: i, Name: name, Slice: slice, Share: 0.1, Reason: &space.Reason{Sentence: strings.Repeat("why ", 60)}})
		decision.Tilt.Levels = append(decision.Tilt.Levels, api.TiltedLevel{Factor: "part", Level: level, From: 0.1, To: 0.2, Rank: 0.71})
		decision.Tilt.Within = append(decision.Tilt.Within, api.TiltedLevel{Factor: "light", Level: "low", Stratum: name, From: 0.1, To: 0.2})
		preview.Slices = append(preview.Slices, api.ShareChange{Name: name, Slice: slice, To: 0.1, Components: []int{i}})
		curve = append(curve, api.AccuracyPoint{ModelLine: "net", ModelVersion: fmt.Sprint(i), Round: i + 1, Samples: int64(1000 * i), Rows: 100, Accuracy: float64(i+1) / float64(n+1), Upper: 1})
		models.Models = append(models.Models, api.Model{ModelLine: "net", Version: fmt.Sprint(i)})
		proposals.Proposals = append(proposals.Proposals, api.Proposal{Round: 1, State: api.ProposalRejected, Ruling: &api.Ruling{}})

		if key := fmt.Sprintf("r1-t0-i%d-a0", i); i < galleryPage {
			samples.Samples = append(samples.Samples, api.ListedSample{Sample: key, Levels: slice})
			queue.Items = lists.Head(append(queue.Items, api.ReviewItem{Sample: key}), reviewPage)
			overrides = append(overrides, fmt.Sprintf("{slice: {part: %s}, author: ann, reason: broken}", level))
		}
	}

	for i := range min(n, 13) {
		rate := &api.FailureRate{Rows: 10, Rate: 0.5, Upper: 1}
		accuracy.Slices = append(accuracy.Slices, api.SliceCurves{Name: preview.Slices[i].Name, Slice: preview.Slices[i].Slice, Campaign: curve, Control: curve, Real: rate, Synthetic: rate})
	}

	coverage := api.Coverage{Rows: "part", Columns: "light"}
	for i := range min(n, 12) {
		coverage.RowLevels, coverage.ColumnLevels = append(coverage.RowLevels, fmt.Sprint("level-", i)), append(coverage.ColumnLevels, fmt.Sprint("light-", i))
		row := make([]api.Covered, min(n, 12))
		for j := range row {
			row[j] = api.Covered{Target: 2000, Made: 1000, Remaining: 1000, Ratio: 1}
		}
		coverage.Cells = append(coverage.Cells, row)
	}

	const route = "GET /v1/campaigns/c"
	return newUI(map[string]any{
		route: api.Campaign{Name: "c", State: api.CampaignRunning, Owner: "vision", Space: "s@1", Policy: "p@1", Round: 1, Rounds: 3, Sequence: 7,
			Proposal: &api.Proposal{Round: 2, Serial: 2, State: api.ProposalWaiting, Digest: preview.Digest}},
		"GET /v1/campaigns":         api.CampaignList{Totals: new(api.CampaignTotals), Campaigns: []api.CampaignSummary{{Name: "c", Progress: &api.CampaignProgress{}}}},
		"GET /v1/spaces/s":          api.Definition{Name: "s", Version: 1, Owner: "vision", Document: "name: s\nfactors: [{name: part, levels: {" + strings.Join(levels, ", ") + "}}]"},
		"GET /v1/spaces/s/drift":    api.Drift{Space: "s", Factors: []api.FactorDrift{{Factor: "part", Drifted: true, Levels: make([]api.LevelDrift, n)}}},
		"GET /v1/policies/p":        api.Definition{Name: "p", Version: 1, Owner: "vision", Document: "name: p\nbans: [" + strings.Join(overrides, ", ") + "]"},
		"GET /v1/models":            models,
		"POST /v1/sql":              api.Table{},
		route + "/rounds/1":         api.Round{Decision: decision},
		route + "/rounds/2/preview": preview,
		route + "/proposals":        proposals,
		route + "/rates":            api.Rates{By: "part", Step: 10, Series: []api.RateSeries{{Level: "level-0", Samples: []int64{10, 50}}}, Rejected: []int64{0, 4}},
		route + "/pass-rates":       api.PassRates{},
		route + "/coverage":         coverage,
		route + "/accuracy":         accuracy,
		route + "/samples": func(_ http.ResponseWriter, r *http.Request) any {
			limit, _ := strconv.Atoi(r.FormValue("limit"))
			return api.SampleList{Samples: lists.Head(samples.Samples, limit)}
		},
		route + "/review":                                        queue,
		route + "/review/r1-t0-i0-a0":                            queue.Items[0],
		"GET /v1/samples/" + loop.Digest{}.String() + "/preview": api.SamplePreview{Image: &api.PreviewImage{Width: 640, Height: 480, Bits: 8}},
	})
}

// campaignViews are the paths of a campaign's views, each with the actions that it offers a tuner.
var campaignViews = map[string][]string{
	"":                          {"/pause"},
	"/slice?where=part=level-1": {"/overrides/pin", "/overrides/ban"},
	"/samples":                  {"/pause"},
	"/samples/r1-t0-i0-a0":      {"/withdraw"},
	"/decisions":                {"/approve", "/reject", "/amend", "/overrides/unban", "/retarget"},
	"/review":                   {`name="verdict"`},
}

// complete requests a view of campaign c with all of its deferred parts.
func complete(h *Handler, path string) string {
	path, query, _ := strings.Cut(path, "?")
	return visit(h, "/campaigns/c"+path+"?wait=1&"+query, nil).Body.String()
}

func TestRolesAndOwnersDecideACampaignsActions(t *testing.T) {
	for _, c := range []struct {
		caller        api.Caller
		tunes, judges bool
	}{
		{api.Caller{Role: api.RoleViewer}, false, false},
		{api.Caller{Role: api.RoleReviewer}, false, true},
		{api.Caller{Role: api.RoleTuner, Owners: []string{"speech"}}, false, false},
		{api.Caller{Role: api.RoleTuner, Owners: []string{"vision"}}, true, true},
	} {
		h, f := newCampaignUI(2)
		f.set("GET /v1/whoami", api.Identity{Caller: c.caller})
		for path, offered := range campaignViews {
			body, want := complete(h, path), c.tunes || c.judges && path == "/review"
			for _, action := range offered {
				if strings.Contains(body, action) != want || !strings.Contains(body, `id="tabs"`) {
					t.Errorf("%+v is offered %s on %q: %t\n%s", c.caller, action, path, !want, body)
				}
			}
		}
	}
}

func TestAnAssignedOwnerIsOfferedTheActions(t *testing.T) {
	for owner, want := range map[string]bool{"vision": true, "speech": false} {
		h, f := newCampaignUI(2)
		f.set("GET /v1/whoami", api.Identity{Caller: api.Caller{Role: api.RoleTuner, Owners: []string{owner}}})
		campaign := f.responses["GET /v1/campaigns/c"].(api.Campaign)
		campaign.Owner = ""
		f.set("GET /v1/campaigns/c", campaign)

		for _, route := range []string{"GET /v1/spaces/s", "GET /v1/policies/p"} {
			definition := f.responses[route].(api.Definition)
			definition.Owner = ""
			f.set(route, definition)
		}

		f.set("GET /v1/owners", api.OwnershipList{Owners: []api.Ownership{
			{Kind: "campaign", Name: "c", Owner: "vision"}, {Kind: "model", Name: "p", Owner: "speech"}, {Kind: "policy", Name: "p", Owner: "vision"}, {Kind: "space", Name: "s", Owner: "vision"}}})

		body := complete(h, "/decisions")
		for _, action := range campaignViews["/decisions"] {
			if strings.Contains(body, action) != want {
				t.Errorf("%s is offered %s: %t", owner, action, !want)
			}
		}
	}
}

func TestACampaignsViewsStaySmall(t *testing.T) {
	long.Medium(t)
	h, _ := newCampaignUI(1000)
	for path := range campaignViews {
		if body := complete(h, path); len(body) > 110_000 || !strings.Contains(body, `id="tabs"`) || strings.Contains(body, "notice warn\">") {
			t.Errorf("%q has %d bytes:\n%.3000s", path, len(body), body[strings.Index(body, "<main"):])
		}
	}
}

func TestTheFirstPaintDoesNotWaitForSQL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, f := newCampaignUI(2)
		for _, route := range []string{"campaigns/c/rates", "campaigns/c/pass-rates", "campaigns/c/coverage", "campaigns/c/accuracy", "campaigns/c/samples",
			"campaigns/c/rounds/2/preview", "spaces/s/drift", "samples/" + loop.Digest{}.String() + "/why"} {
			result := f.responses["GET /v1/"+route]
			f.set("GET /v1/"+route, func(_ http.ResponseWriter, r *http.Request) any {
				select {
				case <-time.After(time.Second):
					if respond, ok := result.(func(http.ResponseWriter, *http.Request) any); ok {
						return respond(nil, r)
					}
					return result
				case <-r.Context().Done():
					return api.NewProblem(http.StatusServiceUnavailable, "still computing")
				}
			})
		}

		for path := range campaignViews {
			began := time.Now()
			w := visit(h, "/campaigns/c"+path, nil)
			if waited := time.Since(began); waited > firstPaintTimeout {
				t.Errorf("%q took %s", path, waited)
			}
			if path != "/review" {
				expect(t, w, http.StatusOK, "Loading…", "!still computing", "!/approve")
			}
		}

		time.Sleep(time.Minute)
		for range 3 {
			expect(t, visit(h, "/campaigns/c/decisions", nil), http.StatusOK, "!Loading…", "/approve")
		}
		if n := len(f.calls("/v1/spaces/s/drift")); n != 1 {
			t.Errorf("the drift was computed %d times, although nothing changed", n)
		}
	})
}

func TestAFormCarriesTheDigestOfWhatItShows(t *testing.T) {
	h, _ := newCampaignUI(2)
	expect(t, visit(h, "/campaigns/c/decisions?wait=1", nil), http.StatusOK, `name="digest" value="`+loop.Digest{1}.String(), "hone round approve c 2 --digest &#39;sha256:010000000000&#39;")

	// The proposal changes between the page's two reads.
	h, f := newCampaignUI(2)
	f.set("GET /v1/campaigns/c/rounds/2/preview", api.Preview{Round: 2, Digest: loop.Digest{2}, Decision: &api.Decision{}})
	expect(t, visit(h, "/campaigns/c/decisions?wait=1", nil), http.StatusOK, "!/approve")

	expect(t, visit(h, "/campaigns/c/rounds/2/approve", url.Values{}), http.StatusUnprocessableEntity)
	expect(t, visit(h, "/campaigns/c/retarget", url.Values{"space": {"s"}}), http.StatusUnprocessableEntity, "reload the page")
	if sent := len(f.calls("/v1/campaigns/c/rounds/2/approve")) + len(f.calls("/v1/spaces/s/retarget")); sent > 0 {
		t.Errorf("%d forms that do not say what was shown reached the API", sent)
	}
}

func TestTheControlIsComparedAtTheSameRound(t *testing.T) {
	h, f := newCampaignUI(2)
	f.set("GET /v1/campaigns/c/accuracy", api.Accuracy{Control: "ahead", Slices: []api.SliceCurves{{
		Campaign: []api.AccuracyPoint{{Round: 1, Accuracy: 0.6}},
		Control:  []api.AccuracyPoint{{Round: 1, Accuracy: 0.5}, {Round: 2, Accuracy: 0.9}},
	}}})
	expect(t, visit(h, "/campaigns/c?wait=1", nil), http.StatusOK, `ahead <a class="figure" href="../models/@?result=wrong">50.0%`,
		"level-0 <b>3.0</b>", "rejected <b>0.20</b>", `20.0%</td><td class="n">71</td>`)
}

func TestQuotaByKeepsAReplayApartFromTheBase(t *testing.T) {
	var d api.Decision
	for _, part := range []string{"bolt", "gear"} {
		by := map[string]string{"part": part}
		d.Components = append(d.Components, api.Component{Domain: "train", Name: "part=" + part, By: by, Quota: 30},
			api.Component{Domain: "train", Name: api.ReplayName, Replay: true, By: by, Quota: 20}, api.Component{Domain: "train", Name: "coverage", Rows: 3, By: by, Quota: 3})
	}

	got := map[string]uint64{}
	for _, p := range (&campaignFrame{}).parts(&d) {
		got[p.Name] = p.Samples
	}
	if want := map[string]uint64{"everything": 60, api.ReplayName: 40, "coverage": 6}; !maps.Equal(got, want) {
		t.Errorf("the parts are %v, not %v", got, want)
	}
}

func TestOnlyAbandonedSamplesMakeACellShort(t *testing.T) {
	for cell, want := range map[api.Covered]string{
		{Target: 100, Made: 20, Remaining: 80, Ratio: 0.2}: "fewer",
		{Target: 100, Remaining: 100}:                      "fewer",
		{Target: 100, Made: 300, Short: 1, Ratio: 3}:       "short",
		{Target: 100, Made: 300, Ratio: 3}:                 "h2",
		{Target: 1, Made: 3, Ratio: 3}:                     "m0", // within chance
		{Pending: 2}:                                       "m0",
		{}:                                                 "none",
	} {
		if got := cellClass(cell, 1000, 1000); got != want {
			t.Errorf("%+v is %s, not %s", cell, got, want)
		}
	}
}

func TestAnAcceptedSampleLeavesTheQueueAtOnce(t *testing.T) {
	h, f := newCampaignUI(2)
	expect(t, visit(h, "/campaigns/c/review", nil), http.StatusOK, "r1-t0-i0-a0")
	accepted := f.responses["GET /v1/campaigns/c"].(api.Campaign)
	accepted.Verdicts++ // its sequence stays the same
	f.set("GET /v1/campaigns/c", accepted)
	f.set("GET /v1/campaigns/c/review", api.ReviewQueue{Reviewed: 1})
	expect(t, visit(h, "/campaigns/c/review", nil), http.StatusOK, "Nothing to review")
}

func TestABadAddressSaysWhatIsWrong(t *testing.T) {
	h, _ := newCampaignUI(2)
	expect(t, visit(h, "/campaigns/c/slice", nil), http.StatusUnprocessableEntity, "names no slice")
	expect(t, visit(h, "/campaigns/c/slice?where=part=none", nil), http.StatusUnprocessableEntity, "its levels are")
	expect(t, visit(h, "/campaigns/c/samples?round=last", nil), http.StatusUnprocessableEntity, "is not a whole number")
}

func TestExpiredPinsAndBansAreNotShownAsActive(t *testing.T) {
	const policy = `name: p
pins: [{slice: {part: level-0}, share: 0.1, expires: %[1]s}]
bans: [{slice: {part: level-1}, expires: %[1]s}]`

	for lastDay, badges := range map[string][]string{
		"2001-01-01": {">expired pin<", ">expired ban<"},
		"2199-01-01": {">pinned<", ">banned<"},
	} {
		h, f := newCampaignUI(2)
		f.set("GET /v1/policies/p", api.Definition{Name: "p", Version: 1, Document: fmt.Sprintf(policy, lastDay)})

		page := complete(h, "/decisions")

		for _, want := range badges {
			if !strings.Contains(page, want) {
				t.Errorf("with the last day %s, the page lacks %s", lastDay, want)
			}
		}
	}
}

// C52.
func TestABuiltInPolicyOffersACopyInsteadOfAPin(t *testing.T) {
	h, f := newCampaignUI(2)
	f.set("GET /v1/campaigns/c", api.Campaign{Name: "c", State: api.CampaignRunning, Space: "s@1", Policy: "hone@1", Round: 1, Rounds: 3})
	f.set("GET /v1/policies/hone", api.Definition{Name: "hone", Version: 1, Document: "name: hone"})

	page := complete(h, "/decisions")

	if !strings.Contains(page, "A built-in policy cannot be changed") || strings.Contains(page, "/overrides/pin") {
		t.Errorf("the page offers a pin, or no copy:\n%s", page)
	}
}
