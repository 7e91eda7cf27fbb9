package httpapi_test

import (
	"strings"
	"testing"

	"hone/coordinator"
	"hone/tests/coordinatortest"
)

// An autoscaler gets the desired number of machines per pool: none without work, and one of the cheapest while the
// throughput is unknown.
func TestMachines(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		machines := func(want string) {
			t.Helper()
			got := w.Must("GET", "/v1/machines?pool=own,type:H100,count:4,price:3&pool=spot,type:H100,count:9,price:1.5,preemptions:0.05", "")
			if !strings.Contains(got, want) {
				t.Errorf("%s, want %s", got, want)
			}
		}
		machines(`"wanted":{"own":0,"spot":0}`)
		w.Campaign(coordinatortest.ThreeRounds)
		machines(`"wanted":{"own":0,"spot":1},"there":{"own":0,"spot":0},"cost_per_hour":1.5`)
		w.Must("POST", "/v1/campaigns/c/pause", "")
		machines(`"wanted":{"own":0,"spot":0}`)

		for query, want := range map[string]string{
			"pool=spot,cost:1":               "unknown key",
			"pool=spot":                      "count",
			"pool=spot,count:1&within=never": "within",
		} {
			w.Refused(422, want, "GET", "/v1/machines?"+query, "")
		}
	})
}
