package web

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
)

// The overview requests the accuracy of the rows that it shows, a few at a time, and its first paint does not wait for them.
func TestTheOverviewDefersAccuracy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		routes := map[string]any{
			"GET /v1/fleet":     api.Fleet{},
			"GET /v1/attention": api.AttentionList{},
			"GET /v1/campaigns": limited(100, func(i int) api.CampaignSummary { return api.CampaignSummary{Name: fmt.Sprint("c", i)} },
				func(page []api.CampaignSummary) any {
					return api.CampaignList{Campaigns: page, Total: 100, Totals: new(api.CampaignTotals)}
				}),
		}

		var requests atomic.Int64
		for i := range 100 {
			routes[fmt.Sprintf("GET /v1/campaigns/c%d/accuracy", i)] = func(_ http.ResponseWriter, r *http.Request) any {
				requests.Add(1)
				select {
				case <-time.After(100 * time.Millisecond):
					return api.Accuracy{Slices: []api.SliceCurves{{Campaign: []api.AccuracyPoint{{Accuracy: 0.912}}, Control: []api.AccuracyPoint{{Accuracy: 0.85}}}}}
				case <-r.Context().Done():
					return api.NewProblem(http.StatusServiceUnavailable, "still computing")
				}
			}
		}

		h, _ := newUI(routes)
		began := time.Now()
		expect(t, visit(h, "/", nil), http.StatusOK, "c24", "!91.2%")
		if waited, n := time.Since(began), requests.Swap(0); waited > firstPaintTimeout || n != overviewQueries {
			t.Errorf("the first paint took %s, and made %d requests", waited, n)
		}

		time.Sleep(time.Minute)
		expect(t, visit(h, "/?wait=1", nil), http.StatusOK, "91.2%", "85.0%")
		if n := requests.Load(); n != pageSize {
			t.Errorf("%d requests for %d rows", n, pageSize)
		}
	})
}
