package coordinator_test

import (
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/internal/discard"
	"hone/tests/coordinatortest"
	"hone/tests/long"
)

// A generator that dies at one sample costs this one, which is named; all others are made. One
// that dies at every sample costs none: its campaign is paused.
func TestPoisonSample(t *testing.T) {
	long.Medium(t)
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\n" + twoHundred)
		s := w.Join("ann")
		broken := false
		toil := func(times int) {
			for range times {
				for _, u := range w.Next(s, 1) {
					if u.First <= 77 && 77 < u.First+uint64(u.Count) || broken {
						if err := w.Coord.Fail(t.Context(), s, u, "expected an answer, got the end of the program: exit status 139\n  loading\n  segfault in scene 77"); err != nil {
							t.Fatal(err)
						}
						continue
					}
					w.Accepted(s, "ann", u)
				}
				w.Pass(10 * time.Second)
			}
		}
		toil(5)
		broken = true
		toil(500)
		if c := w.Show("c"); c.Abandoned > 0 || c.Committed == 0 || c.State != api.CampaignPaused {
			t.Fatalf("while nothing can be made: %+v", c.Counts)
		}

		broken = false
		w.Steer("resume", "{}")
		toil(300)
		c := w.Show("c")
		if c.State != api.CampaignDoneShort || c.Committed != 199 || c.Abandoned != 1 || c.Rejected != 3 || len(c.Reasons) != 1 ||
			!strings.Contains(c.Reasons[0], "shapes fails at index 77: segfault in scene 77 (the end of the program: exit status 139)") {
			t.Errorf("%s, %+v: %q", c.State, c.Counts, c.Reasons)
		}
		w.Check(coordinatortest.Exact)
	})
}

// While all units fail, the campaign reports the generator's error, also just after a poison sample was rejected.
func TestFailureIsReportedAfterPoisonSample(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\n" + twoHundred)
		s := w.Join("ann")
		for range 300 {
			for _, u := range w.Next(s, 1) {
				if u.First > 0 {
					w.Accepted(s, "ann", u)
				} else if err := w.Coord.Fail(t.Context(), s, u, "out of memory"); err != nil {
					t.Fatal(err)
				}
			}

			w.Pass(10 * time.Second)
			if c := w.Show("c"); c.Rejected == 2 {
				if !strings.HasSuffix(c.Waiting, "this failed: out of memory") {
					t.Errorf("the campaign waits for %q", c.Waiting)
				}
				return
			}
		}
		t.Error("the sample was not rejected twice")
	})
}

// An urgent campaign whose every unit fails leaves the worker to others, and is then paused with the
// generator's error.
func TestFailingCampaignBacksOffAndPauses(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: urgent\npriority: high\nsamples: 5000\n")
		w.Campaign("name: daily\nsamples: 40\n")
		s, failures := w.Join("ann"), 0
		work := func(seconds int) {
			for range seconds {
				for _, u := range w.Next(s, 1) {
					if u.Campaign == "daily" {
						w.Accepted(s, "ann", u)
					} else if failures++; w.Coord.Fail(t.Context(), s, u, "a texture is missing") != nil {
						t.Fatal("the session has ended")
					}
				}
				w.Pass(time.Second)
			}
		}
		if work(20); w.Show("daily").State != api.CampaignDone {
			t.Errorf("after 20 s the other campaign has %+v", w.Show("daily").Counts)
		}

		work(110)
		c := w.Show("urgent")
		if c.State != api.CampaignPaused || !strings.Contains(c.Steered.Reason, "a texture is missing") || failures > 12 || c.Abandoned > 0 {
			t.Fatalf("%s after %d failures: %+v", c.State, failures, c.Steered)
		}

		w.Pass(10 * time.Second)
		if log := w.Log.String(); !strings.Contains(log, "pausing a campaign") || strings.Contains(log, "error=<nil>") {
			t.Errorf("the pause is not logged, or is logged with an error:\n%s", log)
		}
		w.Must("POST", "/v1/campaigns/urgent/resume", "{}")
		if len(w.Next(s, 1)) != 1 {
			t.Error("nothing is leased after a resume")
		}
	})
}

func TestUnitsThatAreDiscardedForChangedFilesCountAgainstNoWorkerOrSample(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\n" + twoHundred)
		s := w.Join("ann")
		w.Accepted(s, "ann", w.Next(s, 1)[0])

		for discarded := range 40 {
			units := w.Next(s, 1)
			if len(units) == 0 {
				t.Fatalf("the worker gets no work after %d discarded units", discarded)
			}
			if err := w.Coord.Fail(t.Context(), s, units[0], discard.FilesChanged+"render.py differs"); err != nil {
				t.Fatal(err)
			}
			w.Pass(time.Second)
		}

		if c := w.Show("c"); c.Rejected > 0 {
			t.Errorf("%d samples were rejected", c.Rejected)
		}
	})
}
