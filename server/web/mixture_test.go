package web

import (
	"fmt"
	"net/http"
	"net/url"
	"testing"

	"hone/api"
	"hone/loop"
	"hone/loop/space"
)

// newCanaryUI is like newCampaignUI, but the canary p@5 decides a part of rounds 1 and 2, and both arms boost one slice.
func newCanaryUI() *Handler {
	h, f := newCampaignUI(2)
	canary := &api.Canary{Policy: "p@5", Share: .3}
	campaign := f.responses["GET /v1/campaigns/c"].(api.Campaign)
	campaign.Canary = canary
	f.set("GET /v1/campaigns/c", campaign)
	f.set("GET /v1/policies/p", api.Definition{Name: "p", Version: 4, Document: "name: p", Canary: canary})
	f.set("GET /v1/campaigns", api.CampaignList{Totals: new(api.CampaignTotals), Campaigns: []api.CampaignSummary{
		{Name: "c", State: api.CampaignRunning, Progress: &api.CampaignProgress{Canary: canary}},
	}})
	f.set("GET /v1/fleet", api.Fleet{})
	f.set("GET /v1/attention", api.AttentionList{})

	slice := map[string]string{"part": "level-0"}
	decision := &api.Decision{Policy: "p", PolicyVersion: 4, Models: []string{"net@3"}, Generators: []string{"render@2"}}
	decision.Canary = &api.CanaryArm{PolicyVersion: 5, Share: .3, Quota: 60, Notes: []string{"A note."}}
	for i, samples := range []uint64{21, 18} {
		decision.Components = append(decision.Components, api.Component{
			Domain: "train", Number: i, Name: "part=level-0", Slice: slice, Quota: samples, Canary: i == 1,
			Reason: &space.Reason{Sentence: fmt.Sprintf("It gets %d%% of the round: %d samples.", samples/2, samples)},
		})
	}
	f.set("GET /v1/campaigns/c/rounds/1", api.Round{Decision: decision})
	f.set("GET /v1/campaigns/c/rounds/2/preview", api.Preview{Round: 2, Digest: loop.Digest{1}, Decision: decision,
		Slices: []api.ShareChange{{Name: "part=level-0", Slice: slice, To: .195, Quota: 39, Components: []int{0, 1}}}})
	return h
}

func TestARoundAndAProposalNameBothArmsAndGiveEachItsReason(t *testing.T) {
	h := newCanaryUI()
	for _, path := range []string{"/campaigns/c?wait=1", "/campaigns/c/decisions?wait=1"} {
		expect(t, visit(h, path, nil), http.StatusOK,
			"canary p@5 on 30%", "The canary p@5 decided 30.0% of this round (60 training samples), and policy p@4 the rest.",
			"model net@3", "Generator render@2", ">39<", "In the canary&#39;s arm: A note.",
			"Policy p@4, 21 samples. It gets 10% of the round: 21 samples.\nCanary p@5, 18 samples. It gets 9% of the round: 18 samples.")
	}
	expect(t, visit(h, "/", nil), http.StatusOK, "canary p@5 on 30%")
}

func TestNoPinIsOfferedWhileThePolicyHasACanary(t *testing.T) {
	h := newCanaryUI()
	expect(t, visit(h, "/campaigns/c/decisions?wait=1", nil), http.StatusOK, "!/overrides/pin", "until the canary p@5 is promoted or withdrawn")
	expect(t, visit(h, "/campaigns/c/slice?where=part=level-0", nil), http.StatusOK, "!/overrides/pin")
}

func TestARejectionNeedsAReason(t *testing.T) {
	h, _ := newCampaignUI(2)
	form := url.Values{"digest": {loop.Digest{1}.String()}, "reason": {"   "}}
	expect(t, visit(h, "/campaigns/c/rounds/2/reject", form), http.StatusUnprocessableEntity, "needs a reason")
}

func TestOnlyAnOutdatedPanelSaysItsAge(t *testing.T) {
	h, f := newCampaignUI(2)
	expect(t, visit(h, "/campaigns/c?wait=1", nil), http.StatusOK, "! s old")

	coverage := f.responses["GET /v1/campaigns/c/coverage"].(api.Coverage)
	coverage.AgeSeconds = 11
	f.set("GET /v1/campaigns/c/coverage", coverage)
	f.set("GET /v1/campaigns/c/pass-rates", api.PassRates{AgeSeconds: 12})
	f.set("GET /v1/campaigns/c/rates", api.Rates{AgeSeconds: 13})
	f.set("GET /v1/campaigns/c/accuracy", api.Accuracy{AgeSeconds: 14, Slices: []api.SliceCurves{{}}})
	expect(t, visit(h, "/campaigns/c?wait=1", nil), http.StatusOK, "11 s old", "12 s old", "13 s old", "14 s old")
}
