package coordinator_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/loop"
	"hone/tests/coordinatortest"
)

// paidByToken creates a campaign in which a token costs a millionth, and time nothing.
func (w *world) paidByToken(tokens int) {
	w.T.Helper()
	w.Campaign(fmt.Sprintf("name: c\nsamples: 2000\nrounds: 2\nlearn_from: [{model_line: net}]\nprice: {per_million: {tokens: 1}, currency: EUR}\nmoney: %g\n", float64(tokens)/1e6))
}

// uses delivers a unit that took 10 ms, 100 tokens and a call.
func (w *world) uses(session, worker string, u loop.Unit) error {
	w.Stage(worker, u)
	d := coordinatortest.Made(worker, u)
	d.Meter = w.Meter(worker, u, 10, loop.Usage{"tokens": 100, "calls": 1})
	_, err := coordinatortest.Deliver(w.Coord, session, d)
	w.Settle()
	return err
}

func (w *world) usage() (all []string) {
	w.Pass(2 * coordinator.ReportEvery)
	for _, u := range w.Show("c").Usage {
		all = append(all, fmt.Sprint(u.Amount, " ", u.Name, ": ", u.CostText()))
	}
	return all
}

// C14: a budget also stops a campaign whose only cost is its usage.
func TestUsageIsAHardStop(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.paidByToken(2550)
		ann, made := w.Join("ann"), 0
		for units := w.Next(ann, 20); len(units) > 0; units = w.Next(ann, 20) {
			if made == 0 && len(units) != 1 {
				t.Fatalf("%d units are leased before the cost of one is known", len(units))
			}
			for _, u := range units {
				if err := w.uses(ann, "ann", u); err != nil {
					t.Fatal(err)
				}
				made++
			}
		}

		if got := w.spent(); made != 26 || got.Micros != 2600 || got.UsageMicros != 2600 {
			t.Errorf("%d units, %+v", made, got)
		}

		w.Pass(w.Coord.ReconnectWindow() + time.Second)
		if c := w.Show("c"); c.State != "done_short" {
			t.Errorf("%s, waits for %q", c.State, c.Waiting)
		}
		w.View.Set(func(v *coordinatortest.View) { v.Tables = map[string]api.Table{"_tallies": {}} })
		if f := asked[api.Forecast](w, "GET", "/v1/campaigns/c/forecast", ""); f.Spent == nil || f.Spent.Text() != "0.0026 EUR" {
			t.Errorf("%+v", f.Spent)
		}
	})
}

// C14: usage counts once however often its unit is delivered, and also if the unit fails.
func TestUsageCountsOnce(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.paidByToken(1_000_000)
		ann := w.Join("ann")
		u, lost := w.Next(ann, 1)[0], 0
		w.Lose = func() coordinatortest.Loss {
			if lost++; lost < 3 {
				return coordinatortest.AnswerLost
			}
			return 0
		}

		for range 4 {
			_ = w.uses(ann, "ann", u) // the first results are unknown
		}

		if got, want := w.usage(), []string{"1 calls: no price", "100 tokens: 0.00010 EUR"}; !slices.Equal(got, want) {
			t.Errorf("%q", got)
		}

		u = w.Next(ann, 1)[0]
		w.Coord.Used(ann, u, loop.Usage{"tokens": 50, "judge.tokens": 7})
		if err := w.Coord.Fail(t.Context(), ann, u, "it crashed"); err != nil {
			t.Fatal(err)
		}
		if got, want := w.usage(), []string{"1 calls: no price", "7 judge.tokens: 0.0000070 EUR", "150 tokens: 0.00015 EUR"}; !slices.Equal(got, want) || w.spent().Micros != 157 {
			t.Errorf("%q, %+v", got, w.spent())
		}
	})
}

// A generator that is rate limited for a quarter of an hour keeps its unit, and the campaign says why it waits.
func TestRateLimitIsNoFailure(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 10\nrounds: 1\n")
		ann := w.Join("ann")
		u := w.Next(ann, 1)[0]
		bob := w.Join("bob")
		for range 45 {
			w.Coord.RateLimited(ann, u, "HTTP 429")
			w.Pass(20 * time.Second)
		}

		if got := w.Next(bob, 5); slices.Contains(got, u) {
			t.Errorf("bob is leased %v", got)
		}
		if c := w.Show("c"); c.State != "running" || !strings.HasSuffix(c.Waiting, "limits the rate of its generator: HTTP 429") {
			t.Errorf("%s, waits for %q", c.State, c.Waiting)
		}
		if standing := w.Accepted(ann, "ann", u); standing.Fresh != u.Count {
			t.Errorf("%+v", standing)
		}
	})
}

// C14: a unit that waits for the gates is charged once, however many leaders receive it. If a leader has estimated a
// unit of a worker that left, the worker pays only the difference.
func TestMetersCountOnceAcrossLeadersC14(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.paidByToken(1_000_000)
		join := func(holds ...loop.Unit) string {
			return w.join(loop.Worker{Name: "ann", Process: "p", Holds: holds})
		}
		deliver := func(session string, u loop.Unit, units int64) {
			w.Stage("ann", u)
			d := coordinatortest.Made("ann", u)
			d.Meter = &loop.Meter{Process: "p", Campaign: "c", Millis: 10 * units, Usage: loop.Usage{"tokens": 100 * uint64(units)}}
			_, _ = coordinatortest.Deliver(w.Coord, session, d) // most results are unknown
		}
		wants := func(what string, millis, micros uint64) {
			t.Helper()
			if w.Pass(2 * coordinator.ReportEvery); w.spent().Millis != millis || w.spent().Micros != micros {
				t.Errorf("%s: %+v, want %d ms and %d millionths", what, w.spent(), millis, micros)
			}
		}
		ann := join()
		u := w.Next(ann, 1)[0]
		w.Gates.Refuse = func(*loop.Delivery) error { return loop.ErrUnavailable }
		for range 3 {
			deliver(ann, u, 1)
			wants("at the gates", 10, 100)
			w.Restart()
			ann = join(u)
		}
		w.Gates.Refuse = nil
		deliver(ann, u, 1)
		wants("committed", 10, 100)

		u = w.Next(ann, 1)[0]
		w.Idle(7 * time.Millisecond)
		w.Coord.Leave(ann, nil)
		wants("estimated", 17, 100)
		w.Restart()
		deliver(join(u), u, 2)
		wants("delivered after all", 20, 200)
	})
}
