package coordinator_test

import (
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/loop"
	"hone/tests/coordinatortest"
)

// A machine that makes nothing good, and delivers before the others, waits for them, and is held
// as soon as they have delivered; the campaign gets all its samples.
func TestBadWorkersAreHeld(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nseed: 7\nsamples: 600\nrounds: 1\nlearn_from: [{model_line: net}]\n")
		w.Gates.Set(func(g *coordinatortest.Gates) {
			g.Reject = func(d *loop.Delivery, _ loop.Name) (gate, reason string) {
				if d.Worker == "bad" {
					return "blank", "one colour"
				}
				return "", ""
			}
		})

		bad, good := w.Join("bad"), w.Join("good")
		slow := w.Next(good, 1)
		if made := w.Work(bad, "bad"); made != 1 {
			t.Errorf("%d units of the bad one before the others delivered", made)
		}
		if c := w.Show("c"); c.State != api.CampaignRunning {
			t.Fatalf("%+v", c)
		}
		if status := w.Must("GET", "/v1/status", ""); !strings.Contains(status, "no other worker has delivered yet, the last by gate blank") || strings.Contains(status, "the last by gate blank: one colour") {
			t.Error(status)
		}

		for _, u := range slow {
			w.Accepted(good, "good", u)
		}

		if n := w.Work(bad, "bad"); n > 3 {
			t.Errorf("%d more units of the bad one", n)
		}
		if status := w.Must("GET", "/v1/status", ""); !strings.Contains(status, `"standing":"held","why":"`) {
			t.Error(status)
		}

		w.Pass(2 * time.Minute)
		w.Work(good, "good")
		if c := w.Show("c"); c.State != api.CampaignDone || c.Committed != 600 || c.Abandoned > 0 {
			t.Errorf("%+v", c)
		}
		w.Check(coordinatortest.Exact)
	})
}
