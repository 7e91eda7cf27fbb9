package web

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
)

// limited responds with as many entries as the request asks for, or all of a large list.
func limited[T any](total int, entry func(i int) T, list func([]T) any) func(http.ResponseWriter, *http.Request) any {
	return func(_ http.ResponseWriter, r *http.Request) any {
		n, err := strconv.Atoi(r.URL.Query().Get("limit"))
		if err != nil {
			n = total
		}
		entries := make([]T, n)
		for i := range entries {
			entries[i] = entry(i)
		}
		return list(entries)
	}
}

// A view stays small at 10,000 workers and 1,000 campaigns, even if every row has a lot to say. bench web measures the
// same on real servers.
func TestViewsOfALargeInstallationAreSmall(t *testing.T) {
	why := strings.Repeat("31% of its samples were rejected. ", 4)
	cards := make([]loop.Card, 64)
	for i := range cards {
		cards[i] = loop.Card{Busy: 100, Memory: 81_559, Used: 70_000, Celsius: 91, Slowed: "heat"}
	}

	h, _ := newUI(map[string]any{
		"GET /v1/gates": api.GateList{Pool: api.GatePool{Machines: make([]api.GateMachine, 1000)}},
		"GET /v1/fleet": limited(10_000, func(i int) api.FleetWorker {
			return api.FleetWorker{Worker: api.Worker{Name: fmt.Sprint("gpu-eu-west-", i), Type: "H100", Standing: "held", Why: why, Cards: cards}}
		}, func(page []api.FleetWorker) any {
			return api.Fleet{Workers: page, Total: 10_000, Totals: api.FleetTotals{Workers: 10_000, GPUs: 640_000}}
		}),
		"GET /v1/campaigns": limited(1000, func(i int) api.CampaignSummary {
			return api.CampaignSummary{Name: fmt.Sprint("campaign-", i), State: api.CampaignRunning, Halt: why}
		}, func(page []api.CampaignSummary) any {
			return api.CampaignList{Campaigns: page, Total: 1000, Totals: &api.CampaignTotals{Running: 1000}}
		}),
		"GET /v1/attention": limited(11_000, func(i int) api.Attention {
			return api.Attention{ID: strconv.Itoa(i), Kind: api.AttentionStalled, Campaign: "c", Summary: why}
		}, func(page []api.Attention) any { return api.AttentionList{Items: page, Total: 11_000} }),
	})

	static, _ := staticFiles()
	shared := 0
	for name := range static {
		shared += visit(h, staticURL(name), nil, "Accept-Encoding", "gzip").Body.Len()
	}

	for target, pager := range map[string]string{"/": "1–25 of 1,000", "/fleet?offset=25": "26–50 of 10,000", "/attention": "1–25 of 11,000"} {
		w := visit(h, target, nil)
		expect(t, w, http.StatusOK, pager)
		if size := w.Body.Len() + shared; size >= 100_000 { // updates are not compressed
			t.Errorf("%s has %d bytes, with %d of compressed styles and scripts", target, size, shared)
		}
	}
}

func TestAWorkersPageOffersWhatApplies(t *testing.T) {
	const connected = "2030-01-01T00:00:00Z"
	for name, c := range map[string]struct {
		worker api.FleetWorker
		want   []string
	}{
		"healthy":           {api.FleetWorker{Connected: connected}, []string{"w/hold", "w/drain", "!w/release"}},
		"held by a user":    {api.FleetWorker{Worker: api.Worker{Standing: "held"}, Connected: connected}, []string{"!w/hold", "w/release"}},
		"held by Hone":      {api.FleetWorker{Worker: api.Worker{Standing: "held", Until: connected}, Connected: connected}, []string{"w/hold", "w/release"}},
		"held and stopped":  {api.FleetWorker{Worker: api.Worker{Standing: "held"}}, []string{"not connected", "!w/drain", "w/release"}},
		"lost":              {api.FleetWorker{Lost: connected}, []string{"not connected", "Lost at", "Dismiss", "!w/hold", "!idle"}},
		"without a reading": {api.FleetWorker{Worker: api.Worker{Cards: []loop.Card{{Busy: -1, Used: -1, Memory: -1, Celsius: -1, Watts: -1}}}, Connected: connected}, []string{"!-1 ", "!-1%", "!-0.0"}},
	} {
		t.Run(name, func(t *testing.T) {
			c.worker.Name = "w"
			h, _ := newUI(map[string]any{"GET /v1/workers/w": c.worker})
			expect(t, visit(h, "/fleet/w", nil), http.StatusOK, c.want...)
		})
	}
}

func TestAHeldGateMachineHasAPage(t *testing.T) {
	h, _ := newUI(map[string]any{"GET /v1/gates": api.GateList{Pool: api.GatePool{Machines: []api.GateMachine{{Name: "cpu-1", Standing: "held"}}}}})
	expect(t, visit(h, "/fleet/cpu-1", nil), http.StatusOK, "Gate machine", "cpu-1/release")
}

func TestAWorkerWithoutARecordIsUnknown(t *testing.T) {
	h, _ := newUI(nil)
	expect(t, visit(h, "/fleet/w", nil), http.StatusOK, ">unknown<", "!not connected", "!connected since", "!/fleet/w/")
}

func TestTheFleetShowsWhereTheTimeGoes(t *testing.T) {
	worker := api.FleetWorker{Name: "w", Connected: "2030-01-01T00:00:00Z", Time: loop.SlotTime{Generating: 60, Loading: 10, Uploads: 30}}
	h, _ := newUI(map[string]any{
		"GET /v1/gates":     api.GateList{},
		"GET /v1/workers/w": worker,
		"GET /v1/fleet":     api.Fleet{Workers: []api.FleetWorker{worker}, Totals: api.FleetTotals{Time: loop.SlotTime{Generating: 60, Work: 140}}},
	})
	expect(t, visit(h, "/fleet", nil), http.StatusOK, "waiting for work <b>70%", "60% generating, 10% loading")
	expect(t, visit(h, "/fleet/w", nil), http.StatusOK, "generating <b>60%", "waiting for uploads <b>30%", `x="0.700"`)
}
