package httpapi_test

import (
	"strings"
	"testing"

	"hone/api"
	"hone/coordinator"
	"hone/tests/coordinatortest"
)

// Why a worker idles is said of it: what would be its work is paused, with others or not there.
func TestIdleWorkers(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		says := func(worker, want string) {
			t.Helper()
			for _, k := range asked[api.Status](w, "GET", "/v1/status", "").Workers {
				if k.Name == worker && (want == "" && k.Idle != "" || !strings.Contains(k.Idle, want)) {
					t.Errorf("%s idles because %q, want %q", worker, k.Idle, want)
				}
			}
		}

		ann := w.Join("ann")
		says("ann", "no campaign needs its generators: shapes")
		w.Campaign(coordinatortest.OneRound)
		says("ann", "")
		w.Steer("pause", "")
		says("ann", "campaign c is paused")
		w.Steer("resume", "")
		units := w.Next(ann, 10)
		w.Join("bob")
		says("ann", "")
		says("bob", "campaign c has leased all its remaining samples")
		w.Must("POST", "/v1/workers/bob/hold", "{}")
		says("bob", "it is held")
		for _, u := range units {
			w.Accepted(ann, "ann", u)
		}
		says("ann", "no campaign needs")
	})
}
