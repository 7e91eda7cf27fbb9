package httpapi_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/schedule"
	"hone/loop/sample"
	"hone/tests/coordinatortest"
	"hone/tests/long"
)

// A paused campaign leases and decides nothing, but counts the units in flight and publishes the rounds that they
// complete. It resumes where it stopped.
func TestPauseAndResume(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.FourRounds)
		s := w.Join("ann")
		units := w.Next(s, 2)
		c := w.Steer("pause", `{"author":"ann","reason":"the GPUs are needed"}`)
		if c.State != api.CampaignPaused || c.Steered == nil || c.Steered.Author != "ann" || c.Steered.Reason != "the GPUs are needed" || c.InFlight != 20 {
			t.Fatalf("paused: %+v %+v", c, c.Steered)
		}
		since := c.Steered.At
		if again := w.Next(s, 1); len(again) != 0 {
			t.Fatalf("leased %v while paused", again)
		}
		for _, u := range units {
			w.Accepted(s, "ann", u)
		}
		w.Check(coordinatortest.Covered)
		w.Pass(time.Hour)
		if c := w.Steer("pause", `{"author":"bob","reason":"so do I"}`); c.Committed != 20 || c.InFlight != 0 || c.Steered.At != since || c.Steered.Author != "ann" {
			t.Errorf("a second pause: %+v %+v", c.Counts, c.Steered)
		}

		// It stays paused across a change of leader.
		w.Restart()
		s = w.Join("ann")
		w.Pass(time.Minute)
		if again := w.Next(s, 1); len(again) != 0 || w.Show("c").Steered.At != since {
			t.Fatalf("leased %v after a restart", again)
		}
		if c := w.Steer("resume", ""); c.State != api.CampaignRunning || c.Steered.To != "running" {
			t.Errorf("resumed: %+v", c)
		}
		if c := w.Steer("resume", `{"reason":"twice"}`); c.Steered.Reason != "" {
			t.Errorf("resumed twice: %+v", c.Steered)
		}
		if n := w.Work(s, "ann"); n != 8 {
			t.Errorf("%d units after it was resumed, want 8", n)
		}
		// The model is sealed while it is paused: nothing is decided until later.
		w.Steer("pause", "")
		w.Must("POST", "/v1/models/net/1/seal", `{"rows":0}`)
		w.Pass(time.Hour)
		if c := w.Show("c"); c.Round != 1 || c.State != api.CampaignPaused {
			t.Errorf("decided round %d while paused", c.Round)
		}
		w.Steer("resume", "")
		if c := w.Show("c"); c.Round != 2 {
			t.Errorf("round %d after it was resumed: it waits for %q", c.Round, c.Waiting)
		}
		w.Check(coordinatortest.Covered)
	})
}

// A round that is completed by what was in flight when the campaign was paused is
// published all the same.
func TestPausedRoundIsPublished(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.FourRounds)
		s := w.Join("ann")
		units := w.Next(s, 10)
		w.Steer("pause", "")
		for _, u := range units {
			w.Accepted(s, "ann", u)
		}
		if d := w.Must("GET", "/v1/datasets/c/1", ""); !strings.Contains(d, `"samples":100`) {
			t.Error(d)
		}
	})
}

// A closed campaign counts what was in flight, gives up the rest, and adds up to
// what it was asked for; its last round is published with what there is.
func TestClose(t *testing.T) {
	long.Medium(t)
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.FourRounds)
		s := w.Join("ann")
		units := w.Next(s, 3)
		w.Accepted(s, "ann", units[0])
		c := w.Steer("close", `{"reason":"enough"}`)
		if c.State != api.CampaignClosed || c.Requested+c.GivenUp != 400 || c.InFlight != 20 || c.Requested != c.Committed+c.Abandoned+c.InFlight+c.Pending {
			t.Fatalf("closed: %+v", c.Counts)
		}
		if again := w.Next(s, 1); len(again) != 0 {
			t.Fatalf("leased %v of a closed campaign", again)
		}

		w.Pass(time.Minute) // longer than the window, and as long as units are in flight
		if c := w.Show("c"); c.Ended() || c.InFlight != 20 {
			t.Fatalf("given up what is in flight: %+v", c.Counts)
		}

		w.Accepted(s, "ann", units[1])
		w.Pass(time.Second)
		w.Accepted(s, "ann", units[2])
		w.Pass(time.Second)
		c = w.Show("c")
		if want := (api.Counts{Requested: 80, Committed: 30, Abandoned: 50, GivenUp: 320}); c.Counts != want || !c.Ended() || c.Waiting != "" {
			t.Fatalf("ended with %+v, waiting for %q; want %+v", c.Counts, c.Waiting, want)
		}
		if len(c.Reasons) != 1 || !strings.Contains(c.Reasons[0], "50 samples abandoned: the campaign was closed") {
			t.Errorf("reasons: %q", c.Reasons)
		}

		w.Check(coordinatortest.Exact)
		if d := w.Must("GET", "/v1/datasets/c/1", ""); !strings.Contains(d, `"samples":30`) {
			t.Error(d)
		}

		// A late delivery changes nothing, now or after a restart.
		for range 2 {
			if standing, err := w.Deliver(s, "ann", units[0]); err != nil || standing.Fresh > 0 {
				t.Errorf("a late delivery stood %+v, %v", standing, err)
			}
			w.Must("POST", "/v1/models/net/1/seal", `{"rows":0}`)
			w.Pass(time.Hour)
			if c := w.Show("c"); c.State != api.CampaignClosed || c.Round != 1 || c.Committed != 30 {
				t.Errorf("a closed campaign went on: %+v", c)
			}
			w.Restart()
			s = w.Join("ann")
		}

		for _, verb := range []string{"pause", "resume", "extend"} {
			body := map[string]string{"extend": `{"samples":500}`}[verb]
			if answer := w.Request("POST", "/v1/campaigns/c/"+verb, body, "Content-Type", "application/json"); answer.Code != http.StatusConflict {
				t.Errorf("%s of a closed campaign: %d %s", verb, answer.Code, answer.Body)
			}
		}
		if c := w.Steer("close", `{"reason":"again"}`); c.Steered.Reason != "enough" {
			t.Errorf("closed twice: %+v", c.Steered)
		}
	})
}

// A worker that was away when the campaign was closed, and hung ones, do not hold
// its end up for ever.
func TestCloseWithoutWorkers(t *testing.T) {
	o := coordinator.Options{Schedule: schedule.Options{FirstLease: time.Minute, MinLease: time.Minute}}
	inWorld(t, o, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.FourRounds)
		s := w.Join("ann")
		held := w.Next(s, 2)
		w.Steer("close", "")
		w.Restart()

		// It comes back within the window, with one of what it held.
		s = w.Join("ann", held[0])
		w.Pass(3 * time.Second)
		if c := w.Show("c"); c.Ended() || c.InFlight != 10 {
			t.Fatalf("%+v", c.Counts)
		}

		w.Accepted(s, "ann", held[0])
		w.Pass(time.Second)
		if c := w.Show("c"); !c.Ended() || c.Committed != 10 || c.Requested != c.Committed+c.Abandoned || c.Requested+c.GivenUp != 400 {
			t.Fatalf("%+v", c.Counts)
		}
		if standing, err := w.Deliver(s, "ann", held[1]); err != nil || standing.Closed != 10 {
			t.Errorf("what came too late stood %+v, %v", standing, err)
		}
	})

	inWorld(t, o, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.FourRounds)
		w.Next(w.Join("ann"), 2)
		w.Steer("close", "")
		w.Pass(2 * time.Minute)
		if c := w.Show("c"); !c.Ended() || c.Committed != 0 || c.Requested+c.GivenUp != 400 {
			t.Fatalf("a worker that hangs holds up the end: %+v", c)
		}
	})

	inWorld(t, o, func(t *testing.T, w *world) { // before any work has been done
		w.Campaign(coordinatortest.FourRounds)
		w.Steer("close", "")
		w.Pass(3 * time.Second)
		if c := w.Show("c"); !c.Ended() || c.Committed != 0 || c.Requested != c.Abandoned {
			t.Fatalf("%+v", c.Counts)
		}
		if answer := w.Request("GET", "/v1/datasets/c/1", ""); answer.Code != http.StatusNotFound {
			t.Errorf("a round of nothing was published: %s", answer.Body)
		}
	})
}

// A campaign is not reported as ended until its last round is published, because the user's next step is to export it.
func TestEndedIsPublished(t *testing.T) {
	for end, before := range map[string]string{"done": "running", "closed": "closed"} {
		inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
			w.Campaign(coordinatortest.OneRound)
			w.FailWrites("manifests", errors.New("the disk is full"))

			s := w.Join("ann")
			if end == "done" {
				w.Work(s, "ann")
			} else {
				w.Accepted(s, "ann", w.Next(s, 1)[0])
				w.Steer("close", "")
			}

			w.Pass(time.Minute)
			if c := w.Show("c"); c.State != before || c.Ended() || c.Waiting == "" {
				t.Errorf("ended: %+v", c)
			}
			if list := w.Must("GET", "/v1/campaigns", ""); !strings.Contains(list, `"state":"`+before+`"`) {
				t.Errorf("listed as %s", list)
			}

			w.FailWrites("manifests", nil)
			w.Pass(time.Minute)
			if c := w.Show("c"); c.State != end || !c.Ended() {
				t.Errorf("not ended: %+v", c)
			}
			w.Must("GET", "/v1/datasets/c/1", "")
		})
	}
}

// A caller that waits for a round of a closed campaign gets a response: the round's existing samples, in either of its
// sets, or the information that none will come.
func TestWaitForARoundOfAClosedCampaign(t *testing.T) {
	o := coordinator.Options{Schedule: schedule.Options{FirstLease: time.Minute, MinLease: time.Minute}}
	for _, made := range []bool{true, false} {
		inWorld(t, o, func(t *testing.T, w *world) {
			w.Campaign(coordinatortest.FourRounds + "evaluation: {target: 10}\n")
			s := w.Join("ann")
			for _, u := range w.Next(s, 2) {
				if made && u.Domain == sample.Train {
					w.Accepted(s, "ann", u)
				}
			}

			w.Steer("close", "")
			begun := time.Now()
			if answer := w.Request("GET", "/v1/campaigns/c/rounds/2?wait=1m", ""); answer.Code != http.StatusNotFound || !strings.Contains(answer.Body.String(), "was closed after 1 rounds") {
				t.Errorf("round 2: %d %s", answer.Code, answer.Body)
			}
			if waited := time.Since(begun); waited > time.Second {
				t.Errorf("waited %v for a round that never comes", waited)
			}

			w.Pass(2 * time.Minute)
			begun = time.Now()
			round := w.Must("GET", "/v1/campaigns/c/rounds/1?wait=1m", "")
			if got := strings.Contains(round, `"state":"published"`) && strings.Contains(round, `"dataset":"c@1"`); got != made {
				t.Errorf("samples were made: %t, but %s", made, round)
			}
			if waited := time.Since(begun); waited > time.Second {
				t.Errorf("waited %v for a round that has ended", waited)
			}
		})
	}
}

// An extension is what later rounds share; a campaign that is done runs again,
// and ends exact again.
func TestExtend(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.FourRounds)
		s := w.Join("ann")
		refused := func(body string, status int, want string) {
			t.Helper()
			if answer := w.Request("POST", "/v1/campaigns/c/extend", body, "Content-Type", "application/json"); answer.Code != status || !strings.Contains(answer.Body.String(), want) {
				t.Errorf("%s: %d %s, want %d %q", body, answer.Code, answer.Body, status, want)
			}
		}
		refused(`{"samples":50}`, 409, "have decided on 100")
		refused(`{"samples":102}`, 422, "cannot be spread over 3 rounds")
		refused(`{"rounds":1}`, 409, "none is left")
		refused(`{"samples":500,"version":7}`, 409, "version 7 is not")
		refused(`{"rounds":0}`, 422, "rounds")
		c := w.Steer("extend", `{"samples":1000,"version":1,"author":"ann","reason":"it learns"}`)
		if c.Version != 2 || c.Requested != 1000 || c.Rounds != 4 || len(c.Amendments) != 1 || c.Amendments[0].Reason != "it learns" {
			t.Fatalf("%+v", c)
		}

		if c = w.Steer("extend", `{"samples":1000,"version":1}`); c.Version != 2 {
			t.Errorf("the same extension again made version %d", c.Version)
		}

		w.makes(s, "v1", 100, 300, 300, 300)
		w.Ends("c", "done", api.Counts{Requested: 1000, Committed: 1000})
		refused(`{"samples":1200}`, 409, "none is left to generate 200 more samples")
		if c := w.Steer("extend", `{"samples":1100,"rounds":6}`); c.State != api.CampaignRunning || c.Version != 3 {
			t.Fatalf("extended when done: %+v", c)
		}

		w.makes(s, "v2", 50, 50)
		w.Ends("c", "done", api.Counts{Requested: 1100, Committed: 1100})
		if d := w.Must("GET", "/v1/datasets/c/6", ""); !strings.Contains(d, `"samples":1100`) {
			t.Error(d)
		}

		// The document that it was created from is still its own.
		w.Campaign(coordinatortest.FourRounds)
		w.Restart()
		w.Ends("c", "done", api.Counts{Requested: 1100, Committed: 1100})
	})
}

// makes has the campaign's next rounds made, with a model version sealed after each,
// and compares what was asked for in them.
func (w *world) makes(session, version string, want ...uint64) {
	w.T.Helper()
	for i := range want {
		w.Work(session, "ann")
		w.Must("POST", "/v1/models/net/"+version+string(rune('a'+i))+"/seal", `{"rows":0}`)
	}

	var quotas []uint64
	var rounds api.RoundList
	if err := json.Unmarshal([]byte(w.Must("GET", "/v1/campaigns/c/rounds", "")), &rounds); err != nil {
		w.T.Fatal(err)
	}

	for _, r := range rounds.Rounds {
		quotas = append(quotas, r.Requested)
	}
	if got := quotas[len(quotas)-len(want):]; !slices.Equal(got, want) {
		w.T.Errorf("rounds of %v, want %v", got, want)
	}
}

// Rounds grow from a small first one to what was asked for. An extension leaves
// those that were decided as they are, and the others grow to the new sum.
func TestExtendGrowing(t *testing.T) {
	long.Medium(t)
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 300\nrounds: 4\nfirst_samples: 20\nlearn_from: [{model_line: net}]\n")
		s := w.Join("ann")
		w.makes(s, "v1", 40, 80) // after 20, the last of them not yet begun
		if c := w.Steer("extend", `{"samples":1400,"rounds":6}`); c.FirstSamples != 20 || c.Requested != 1400 {
			t.Fatalf("%+v", c)
		}
		w.makes(s, "v2", 174, 356, 730)
		w.Work(s, "ann")
		w.Ends("c", "done", api.Counts{Requested: 1400, Committed: 1400})
	})
}

// Concurrent requests neither undo each other nor are rejected.
func TestSteeringAtOnce(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.FourRounds)
		atOnce := func(requests ...[2]string) {
			t.Helper()
			var group sync.WaitGroup
			for _, r := range requests {
				group.Go(func() {
					if answer := w.Request("POST", "/v1/campaigns/c/"+r[0], r[1], "Content-Type", "application/json"); answer.Code != http.StatusOK {
						t.Errorf("%s %s: %d %s", r[0], r[1], answer.Code, answer.Body)
					}
				})
			}
			group.Wait()
		}
		atOnce([2]string{"extend", `{"samples":500}`}, [2]string{"extend", `{"rounds":6}`})
		if c := w.Show("c"); c.Samples != 500 || c.Rounds != 6 || c.Version != 3 {
			t.Errorf("asks for %d samples in %d rounds at version %d", c.Samples, c.Rounds, c.Version)
		}

		atOnce([2]string{"pause", ""}, [2]string{"resume", ""}, [2]string{"pause", ""})
		w.Steer("pause", "")
		atOnce([2]string{"close", ""}, [2]string{"close", ""})
		if c := w.Show("c"); c.State != api.CampaignClosed {
			t.Errorf("it is %s", c.State)
		}
	})
}

// A watcher is told of each change, and the stream ends with the campaign.
func TestWatchCampaign(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		answer := httptest.NewRecorder()
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			w.Mux.ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), "GET", "/v1/campaigns/c/watch", nil))
		}()
		synctest.Wait()
		w.Pass(time.Second)
		w.Steer("pause", `{"reason":"lunch"}`)
		w.Pass(time.Minute)
		w.Steer("resume", "")
		w.Pass(time.Minute)
		s := w.Join("ann")
		for range 10 {
			w.Accepted(s, "ann", w.Next(s, 1)[0])
			w.Idle(time.Second)
		}

		<-ended
		var states []string
		var last api.Campaign
		for i, line := range strings.Split(strings.TrimSpace(answer.Body.String()), "\n") {
			if err := json.Unmarshal([]byte(line), &last); err != nil {
				t.Fatalf("line %d: %v: %s", i, err, line)
			}
			if len(states) == 0 || states[len(states)-1] != last.State {
				states = append(states, last.State)
			}
			if last.Requested != last.Committed+last.Abandoned+last.InFlight+last.Pending {
				t.Errorf("line %d does not add up: %s", i, line)
			}
		}

		if !slices.Equal(states, []string{"running", "paused", "running", "done"}) || last.Committed != 100 || !answer.Flushed {
			t.Errorf("told %v, in the end %+v", states, last)
		}
		if n := strings.Count(answer.Body.String(), "\n"); n < 8 || n > 25 { // at most two for each unit, and none while nothing changes
			t.Errorf("%d lines:\n%s", n, answer.Body)
		}
	})
}

// A worker that waits while a campaign may not lease gets a lease as soon as the campaign is resumed or its budget is
// raised.
func TestWhoWaitsIsWoken(t *testing.T) {
	for name, test := range map[string]struct {
		campaign   string
		stop, more func(w *world, s string)
	}{
		"resumed": {coordinatortest.FourRounds, func(w *world, _ string) { w.Steer("pause", "") }, func(w *world, _ string) { w.Steer("resume", "") }},
		"more money": {strings.Replace(coordinatortest.FourRounds, "samples: 400", "samples: 400\nprice: {gpu_hour: 3.6, currency: EUR}\nmoney: 0.00001", 1),
			func(w *world, s string) { w.Takes(s, "ann", w.Next(s, 1)[0], 10) },
			func(w *world, _ string) { w.Must("POST", "/v1/campaigns/c/extend", `{"money": 1}`) }},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
				w.Campaign(test.campaign)
				s := w.Join("ann")
				w.Pass(10 * time.Second) // nothing else is about to happen
				test.stop(w, s)
				if err := w.Coord.Ask(s, 1); err != nil {
					t.Fatal(err)
				}

				w.Settle()
				if n := len(w.Box(s)); n != 0 {
					t.Errorf("%d leases too early", n)
				}

				test.more(w, s)
				w.Pass(time.Second)
				if n := len(w.Box(s)); n != 1 {
					t.Errorf("%d leases", n)
				}
			})
		})
	}
}
