package httpapi_test

import (
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/tests/coordinatortest"
)

// A campaign's ETA follows from its worker's times so far: 10 s per sample in each of two slots. Until those are known,
// any future deadline is accepted.
func TestDeadline(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		soon := func(d time.Duration) string { return time.Now().Add(d).UTC().Format(time.RFC3339) }
		create := func(name, deadline string) string {
			return "name: " + name + "\nspace: lab\npolicy: plain\ngenerator: shapes\nunit_size: 10\nsamples: 100\ndeadline: " + deadline + "\n"
		}
		w.Campaign(coordinatortest.OneRound + "deadline: 1s\n")
		w.Pass(time.Hour)
		w.Refused(422, "has passed: the server's time is", "POST", "/v1/campaigns", create("late", soon(-time.Minute)))
		w.Refused(422, "has passed: the server's time is", "POST", "/v1/campaigns/c/deadline", `{"deadline":"`+soon(-time.Minute)+`"}`)
		w.Refused(422, "is a duration, not a date and time", "POST", "/v1/campaigns/c/deadline", `{"deadline":"2h"}`)
		w.Refused(404, "campaign", "POST", "/v1/campaigns/none/deadline", `{"deadline":"none"}`)
		if c := w.Steer("deadline", `{"deadline":"none"}`); c.Deadline != "" || c.Completion == nil || c.Completion.Limit != api.LimitNoWorker {
			t.Errorf("without a worker: deadline %q, %+v", c.Deadline, c.Completion)
		}

		s := w.Join("ann")
		w.Takes(s, "ann", w.Next(s, 1)[0], 100_000)
		w.Pass(2 * time.Second)
		now := time.Now()
		c := w.Show("c")
		if c.Completion == nil || c.Completion.Expected == "" {
			t.Fatalf("nothing is expected: %+v", c.Completion)
		}
		expected, _ := time.Parse(time.RFC3339, c.Completion.Expected)
		if after := expected.Sub(now); after < 7*time.Minute || after > 10*time.Minute || c.Completion.Earliest >= c.Completion.Expected || c.Completion.Latest <= c.Completion.Expected {
			t.Errorf("90 samples that take 450 s should be there after %s: %+v", after, c.Completion)
		}

		w.Refused(409, "cannot be kept with the connected workers", "POST", "/v1/campaigns/c/deadline", `{"deadline":"`+soon(time.Minute)+`"}`)
		if c := w.Steer("deadline", `{"deadline":"`+soon(time.Minute)+`","force":true,"author":"ann"}`); c.Completion.Deadline != api.DeadlineMissed || c.Completion.Possible == "" {
			t.Errorf("insisted: %+v", c.Completion)
		} else if w.Pass(time.Minute); !strings.Contains(w.Log.String(), "a deadline is missed") {
			t.Error("nobody is told that a deadline is missed")
		} else if c = w.Steer("deadline", `{"deadline":"`+c.Completion.Possible+`"}`); c.Completion.Deadline == api.DeadlineMissed {
			t.Errorf("what was said to be possible: %+v", c.Completion)
		} else if n := len(c.Amendments); n != 3 || c.Amendments[0].Deadline != "none" || c.Amendments[1].Author != "ann" {
			t.Errorf("%+v", c.Amendments)
		}

		w.Refused(409, "cannot be kept", "POST", "/v1/campaigns", create("hasty", "1m"))
		w.Must("POST", "/v1/campaigns?force=true", create("hasty", "1m"))
		w.Must("POST", "/v1/campaigns", create("hasty", "1m")) // the same request again
		w.Must("POST", "/v1/campaigns", create("easy", "1d"))
		if list := w.Must("GET", "/v1/campaigns", ""); !strings.Contains(list, `"deadline":"missed"`) || !strings.Contains(list, `"deadline":"kept"`) {
			t.Errorf("the list says no verdicts: %s", list)
		}
	})
}

// A campaign of a higher priority is served first, from the next unit on.
func TestPrioritise(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		w.Must("POST", "/v1/campaigns", "name: urgent\nspace: lab\npolicy: plain\ngenerator: shapes\nunit_size: 10\nsamples: 1000\n")
		s := w.Join("ann")
		if u := w.Next(s, 1)[0]; u.Campaign != "c" {
			t.Errorf("the smaller one comes first, not %s", u.ID())
		}

		w.Refused(422, "priority", "POST", "/v1/campaigns/urgent/priority", `{"priority":"most"}`)
		for range 2 { // the same again changes nothing
			if c := asked[api.Campaign](w, "POST", "/v1/campaigns/urgent/priority", `{"priority":"high","reason":"the demo"}`); c.Priority != "high" || c.Version != 2 || c.Amendments[0].Reason != "the demo" {
				t.Errorf("%s, version %d, %+v", c.Priority, c.Version, c.Amendments)
			}
		}
		if u := w.Next(s, 1)[0]; u.Campaign != "urgent" {
			t.Errorf("the urgent one comes first, not %s", u.ID())
		}
	})
}
