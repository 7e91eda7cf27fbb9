package coordinator_test

import (
	"context"
	"iter"
	"math"
	"strings"
	"sync"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/loop"
	"hone/tests/coordinatortest"
)

// auditor audits the campaigns that have the gate blank. Its upper limit is the number of samples over 1000.
type auditor struct {
	mu    sync.Mutex
	bound float64
	limit uint64
	read  int
	// blocked, if set, delays every audit until it is closed.
	blocked chan struct{}
}

type auditing struct {
	*auditor
	samples uint64
}

func (a *auditor) NewAudit(ctx context.Context, _ *loop.Space, gates []string, _ *loop.Gating) (loop.Auditing, error) {
	if len(gates) == 0 {
		return nil, nil
	}

	if a.blocked != nil {
		select {
		case <-a.blocked:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return &auditing{auditor: a}, nil
}

func (a *auditor) set(bound float64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.bound = bound
}

func (a *auditing) Limit() uint64 { return a.limit }

func (a *auditing) Add(_ context.Context, samples iter.Seq2[[]byte, error]) error {
	for _, err := range samples {
		if err != nil {
			return err
		}
		a.mu.Lock()
		a.samples, a.read = a.samples+1, a.read+1
		a.mu.Unlock()
	}
	return nil
}

func (a *auditing) Result() loop.Audit {
	a.mu.Lock()
	defer a.mu.Unlock()
	return loop.Audit{Attack: "nearest", Samples: a.samples, Lower: 0.02, Upper: float64(a.samples) / 1000, Bound: a.bound}
}

const auditedCampaign = coordinatortest.ThreeRounds + "gates: [blank]\n"

func (w *world) threeRounds() {
	s := w.Join("ann")
	for _, version := range []string{"1", "2", "3"} {
		w.Work(s, "ann")
		w.Settle()
		if version != "3" {
			w.Train(version)
		}
	}
}

func (w *world) latest(dataset string) api.Dataset {
	all := asked[api.DatasetList](w, "GET", "/v1/datasets/"+dataset, "").Datasets
	return all[len(all)-1]
}

// C31: a version above the bound is not published, not even the last one, by a new leader, or by closing the campaign.
func TestAVersionAboveTheBoundIsWithheldC31(t *testing.T) {
	for _, end := range []string{"resume", "close"} {
		a := &auditor{bound: 0.07, limit: math.MaxUint64}
		inWorld(t, coordinator.Options{Auditor: a}, func(t *testing.T, w *world) {
			w.Campaign(auditedCampaign)
			w.threeRounds()
			withheld := func(when, state string) {
				t.Helper()
				w.Pass(time.Minute)
				c, d := w.Show("c"), w.latest("c")
				if c.State != state || !c.Steered.Withheld || !strings.Contains(c.Steered.Reason, "c@3 is not published") || !strings.Contains(c.Steered.Reason, "retrain") {
					t.Fatalf("%s: %s, %+v", when, c.State, c.Steered)
				}
				if d.Version != 2 || d.Audit == nil || d.Audit.Samples != 60 {
					t.Fatalf("%s: %+v", when, d)
				}
			}
			withheld("at first", api.CampaignPaused)
			if a.read != 90+60 {
				t.Errorf("the audits read %d samples, not each once", a.read)
			}

			w.Restart()
			withheld("after a restart", api.CampaignPaused)
			w.Steer("resume", "{}")
			withheld("after resuming", api.CampaignPaused)

			if end == "close" {
				w.Steer("close", "{}")
				if withheld("after closing", api.CampaignClosed); w.Show("c").Waiting != "" {
					t.Errorf("it waits for %s", w.Show("c").Waiting)
				}
				return
			}

			a.set(0.1)
			w.Steer("resume", "{}")
			w.Pass(time.Minute)
			if d := w.latest("c"); w.Show("c").State != api.CampaignDone || d.Version != 3 || d.Audit.Samples != 90 {
				t.Errorf("%s, %+v", w.Show("c").State, d)
			}
		})
	}
}

func TestAnAuditReadsAtMostItsLimit(t *testing.T) {
	a := &auditor{limit: 40}
	inWorld(t, coordinator.Options{Auditor: a}, func(t *testing.T, w *world) {
		w.Campaign(auditedCampaign)
		w.threeRounds()
		if d := w.latest("c"); d.Version != 3 || !strings.Contains(d.Audit.Describe(90), "from 40 of 90 samples") || a.read != 30+40+40+60 {
			t.Errorf("%+v after reading %d samples", d.Audit, a.read)
		}
	})
}

func TestAnAuditDelaysNoOtherCampaign(t *testing.T) {
	a := &auditor{limit: math.MaxUint64}
	inWorld(t, coordinator.Options{Auditor: a}, func(t *testing.T, w *world) {
		a.blocked = make(chan struct{})
		w.Campaign(auditedCampaign)
		w.Campaign("name: d\nsamples: 10\nrounds: 1\n")
		w.Work(w.Join("ann"), "ann")
		w.Settle()
		if d := w.latest("d"); d.Audit != nil || w.Request("GET", "/v1/datasets/c", "").Code != 404 {
			t.Errorf("d has the audit %+v, or c was published without one", d.Audit)
		}

		close(a.blocked)
		if w.Settle(); w.latest("c").Audit == nil {
			t.Error("c has no audit")
		}
	})
}
