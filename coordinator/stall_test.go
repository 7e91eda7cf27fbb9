package coordinator_test

import (
	"cmp"
	"errors"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/loop"
	"hone/tests/coordinatortest"
	"hone/tests/long"
)

// stalledBy is like stalled, and also asserts the metric's label for the cause.
func (w *world) stalledBy(kind, cause string) {
	w.T.Helper()
	w.stalled(cause)
	if series := `hone_campaign_stalled{campaign="c",cause="` + kind + `"} 1`; !strings.Contains(w.Must("GET", "/metrics", ""), series) {
		w.T.Errorf("the metrics lack %s", series)
	}
}

// stalled asserts that campaign c, the status, the attention list and the metrics all report a stall with this cause and
// without an ETA, or that none does if the cause is "".
func (w *world) stalled(cause string) {
	w.T.Helper()
	c, want := w.Show("c"), cause != ""

	listed, attention := asked[api.Status](w, "GET", "/v1/status", "").Campaigns[0], ""
	for _, item := range asked[api.AttentionList](w, "GET", "/v1/attention", "").Items {
		if item.Kind == api.AttentionStalled && item.Campaign == "c" {
			attention = item.Summary
		}
	}

	for where, said := range map[string]string{"the campaign": c.Halt, "the status": listed.Halt, "the attention list": attention} {
		if !strings.Contains(said, cause) || (said != "") != want {
			w.T.Errorf("%s says %q, want %q", where, said, cause)
		}
	}

	if none := strings.Contains(w.Must("GET", "/metrics", ""), "hone_campaigns_halted 0"); none == want {
		w.T.Errorf("hone_campaigns_halted is 0: %v, want the cause %q", none, cause)
	}
	if named := strings.Contains(w.Must("GET", "/metrics", ""), `hone_campaign_stalled{campaign="c"`); named != want {
		w.T.Errorf("hone_campaign_stalled names the campaign: %v, want the cause %q", named, cause)
	}
	if eta := cmp.Or(c.Completion, listed.Completion, new(api.Completion)).Expected; want && eta != "" {
		w.T.Errorf("the stalled campaign is expected to end at %s", eta)
	}
}

func (w *world) evidence(of func(loop.EvidenceQuery) (loop.Evidence, error)) {
	w.View.Set(func(v *coordinatortest.View) { v.EvidenceOf = of })
}

func TestStalledBetweenRounds(t *testing.T) {
	long.Medium(t)
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		w.stalledBy("workers", "no connected worker has generator shapes")
		s := w.Join("ann")
		w.Work(s, "ann")
		w.Pass(2 * time.Hour)
		w.stalled("") // it waits for training

		w.evidence(func(loop.EvidenceQuery) (loop.Evidence, error) { return loop.Evidence{}, errors.New("access denied") })
		w.Train("1")
		w.Pass(5 * time.Second)
		w.stalled("") // the error may be transient
		w.Pass(15 * time.Second)
		w.stalledBy("step", "open round 2 of c: decide: access denied")
		w.evidence(nil)
		w.Pass(coordinator.MaxRetryAfter)
		w.stalled("")

		w.Work(s, "ann")
		hung := make(chan struct{})
		w.evidence(func(loop.EvidenceQuery) (loop.Evidence, error) { <-hung; return loop.Evidence{}, nil })
		w.Train("2")
		w.Pass(9 * time.Minute)
		w.stalled("")
		w.Pass(2 * time.Minute)
		w.stalledBy("step", "it has been opening a round for 11 min")
		close(hung)
		w.Settle()
		w.stalled("")

		w.FailWrites("manifests", errors.New("disk full"))
		w.Work(s, "ann")
		w.Pass(time.Minute)
		w.stalled("disk full") // although all samples are committed
	})
}

func TestStalledWithinARound(t *testing.T) {
	long.Medium(t)
	for name, test := range map[string]func(w *world, s string, u loop.Unit){
		"a full lake, with too few units to trip the circuit breaker": func(w *world, s string, u loop.Unit) {
			w.FailWrites("parts", errors.New("no space left on device"))
			for range 3 {
				w.stalled("")
				w.Pass(40 * time.Second)
				if _, err := w.Deliver(s, "ann", u); err == nil {
					w.T.Error("the unit was committed")
				}
			}
			w.stalledBy("units", "no space left on device")
			w.FailWrites("parts", nil)
		},
		"a rate limit that does not end": func(w *world, s string, u loop.Unit) {
			for _, cause := range []string{"", "a service limits the rate of its generator: HTTP 429"} {
				for range 9 {
					w.Pass(20 * time.Second)
					w.Coord.RateLimited(s, u, "HTTP 429")
				}
				w.stalled(cause)
			}
			w.stalledBy("rate_limit", "HTTP 429")
		},
		"an unknown cause": func(w *world, _ string, _ loop.Unit) {
			w.Pass(14 * time.Minute)
			w.stalled("")
			w.Pass(2 * time.Minute)
			w.stalledBy("unknown", "no sample was committed for 16 min, and no error was reported")
		},
		"a slow generator": func(w *world, s string, _ loop.Unit) {
			w.Takes(s, "ann", w.Next(s, 1)[0], time.Hour.Milliseconds())
			w.Pass(2 * time.Hour)
			w.stalled("")
		},
		"a pause": func(w *world, _ string, _ loop.Unit) {
			w.Steer("pause", "{}")
			w.Pass(20 * time.Minute)
			w.stalled("")
			w.Steer("resume", "{}")
			w.stalled("")
		},
		"the turn of another campaign": func(w *world, s string, u loop.Unit) {
			w.Accepted(s, "ann", u)
			w.Campaign("name: urgent\nsamples: 1000\npriority: high\n")
			for range 40 {
				other := w.Next(s, 1)[0]
				w.Pass(30 * time.Second)
				w.Accepted(s, "ann", other)
			}

			if n := w.Show("c").Committed; n > 20 {
				w.T.Errorf("the campaign did not have to wait: it has %d samples", n)
			}
			w.stalled("")
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, coordinator.Options{}, func(_ *testing.T, w *world) {
				w.Campaign(coordinatortest.OneRound)
				s := w.Join("ann")
				w.Accepted(s, "ann", w.Next(s, 1)[0])
				u := w.Next(s, 1)[0]
				test(w, s, u)
				w.Accepted(s, "ann", u)
				w.stalled("")
			})
		})
	}
}

func TestInvalidTiltPausesTheCampaign(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		w.Work(w.Join("ann"), "ann")
		w.evidence(func(loop.EvidenceQuery) (loop.Evidence, error) {
			return loop.Evidence{}, &loop.Error{Field: "tilt_by", Problem: "no sample has the score" + strings.Repeat(" ß", 1000)}
		})
		w.Train("1")
		w.Pass(10 * time.Second)
		if c := w.Show("c"); c.State != api.CampaignPaused || !strings.HasPrefix(c.Steered.Reason, "tilt_by: no sample has the score") {
			t.Fatalf("%s: %+v", c.State, c.Steered)
		}
		if !strings.Contains(w.Must("GET", "/metrics", ""), `hone_campaign_stalled{campaign="c",cause="paused"} 1`) {
			t.Error("the metrics do not report the pause")
		}

		w.evidence(nil)
		w.Steer("resume", "{}")
		w.Pass(time.Minute)
		if c := w.Show("c"); c.State != api.CampaignRunning || c.Round != 2 {
			t.Errorf("%s in round %d", c.State, c.Round)
		}
	})
}

func TestNodeProblemsNeedAttention(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Problems["lake"] = "the disk of --lake is full"
		items := asked[api.AttentionList](w, "GET", "/v1/attention", "").Items
		if len(items) != 1 || items[0].Kind != api.AttentionStalled || !strings.HasSuffix(items[0].Summary, "the disk of --lake is full.") {
			t.Errorf("%+v", items)
		}
		if metrics := w.Must("GET", "/metrics", ""); !strings.Contains(metrics, `hone_node_failing{part="lake"} 1`) || !strings.Contains(metrics, `hone_node_failing{part="view"} 0`) {
			t.Error(metrics)
		}
	})
}
