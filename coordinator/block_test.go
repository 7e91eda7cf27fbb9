package coordinator_test

import (
	"testing"

	"hone/api"
	"hone/coordinator"
	"hone/tests/coordinatortest"
)

func (w *world) blockCampaign() {
	w.T.Helper()
	w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
	w.Must("POST", "/v1/campaigns", "{name: c, space: lab, policy: uniform, generator: shapes, samples: 500, unit_size: 10, block: 7}")
	w.Settle()
}

// C5 and C6.
func TestBlocksStayWholeAndQuotasExactAcrossAFailover(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.blockCampaign()
		session := w.Join("ann")

		for delivered := 0; w.Show("c").Committed < 500; delivered++ {
			units := w.Next(session, 1)
			if delivered == 20 { // the leased unit is lost with the leader
				w.Restart()
				session = w.Join("ann")
				w.Pass(coordinator.ReportEvery)
				continue
			}
			if delivered > 200 {
				t.Fatalf("the campaign has stalled: %+v", w.Show("c"))
			}

			for _, u := range units {
				end := u.First + uint64(u.Count)
				if u.First%7 != 0 || (end%7 != 0 && end != 500) {
					t.Fatalf("the unit %s cuts a block", u.ID())
				}
				w.Accepted(session, "ann", u)
			}
			w.Pass(coordinator.ReportEvery)
		}

		if got := w.Show("c"); got.Committed != 500 || got.State != api.CampaignDone {
			t.Errorf("the campaign is %s with %d samples", got.State, got.Committed)
		}
	})
}
