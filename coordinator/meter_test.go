package coordinator_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	"hone/tests/coordinatortest"
)

// paid is a campaign of which a millisecond costs a millionth, and that may cost so
// many milliseconds.
func (w *world) paid(millis int) {
	w.T.Helper()
	w.Campaign(fmt.Sprintf("name: c\nsamples: 2000\nrounds: 2\nevaluation: {target: 100}\nlearn_from: [{model_line: net}]\nprice: {gpu_hour: 3.6, currency: EUR}\nmoney: %g\n", float64(millis)/1e6))
}

func (w *world) spent() (spent state.Spent) {
	w.Node.View(func(s *state.State) { spent, _ = s.Spent("c") })
	return spent
}

// C14: the money is a hard stop. What is handed out is reserved from it, so that in
// the end the campaign has taken no more than its money and one unit; then it ends
// short, and says why.
func TestMoneyIsAHardStop(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.paid(255)
		ann, bob := w.Join("ann"), w.Join("bob")
		units := 0
		for {
			first, second := w.Next(ann, 20), w.Next(bob, 20)
			if outstanding := len(first) + len(second); units == 0 && outstanding != 1 {
				t.Fatalf("%d units are handed out, though nobody knows what one takes", outstanding)
			} else if outstanding == 0 {
				break
			} else if reserved := 20 * outstanding; units > 0 && reserved >= 255-10*units+20 {
				t.Fatalf("%d units are handed out, which may take %d ms, but %d are left", outstanding, reserved, 255-10*units)
			}

			units += len(first) + len(second)
			for _, u := range first {
				w.Takes(ann, "ann", u, 10)
			}
			for _, u := range second {
				w.Takes(bob, "bob", u, 10)
			}
			w.Check(coordinatortest.Covered)
		}

		if got := w.spent(); units != 26 || got != (state.Spent{Millis: 260, Micros: 260}) {
			t.Errorf("%d units, %+v", units, got)
		}
		if c := w.Show("c"); c.State != "running" || c.InFlight != 0 || !strings.Contains(c.Waiting, "its money is spent") {
			t.Errorf("%s, waits for %q", c.State, c.Waiting)
		}

		w.Pass(w.Coord.ReconnectWindow() + time.Second)
		c := w.Show("c")
		if c.State != "done_short" || c.Committed+c.Evaluation.Committed != 260 || c.Committed+c.Abandoned != c.Requested || c.Pending != 0 || c.Rounds != 1 {
			t.Errorf("%s: %+v %+v, %d rounds", c.State, c.Counts, *c.Evaluation, c.Rounds)
		}

		why := "money: 0.00026 EUR of 0.00026 EUR are spent"
		if !slices.ContainsFunc(c.Reasons, func(r string) bool { return strings.HasSuffix(r, "samples abandoned: "+why) }) || len(c.Amendments) != 1 || c.Amendments[0].Reason != why {
			t.Errorf("%v %+v", c.Reasons, c.Amendments)
		}

		// The existing samples are published.
		if r := w.round("c", 1); r.State != api.RoundPublished {
			t.Errorf("%+v", r)
		}
		if units := w.Next(ann, 1); len(units) != 0 {
			t.Errorf("%v handed out", units)
		}
	})
}

// Another leader goes on from what state knows, and hands out no more either.
func TestMoneyAcrossLeaders(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.paid(100)
		s := w.Join("ann")
		for range 4 {
			w.Takes(s, "ann", w.Next(s, 1)[0], 10)
		}

		held := w.Next(s, 2)
		w.Restart()
		if got := w.spent().Millis; got != 40 {
			t.Errorf("%d ms are spent, want 40", got)
		}

		s = w.Join("ann", held...)
		w.Pass(w.Coord.ReconnectWindow())
		if units := w.Next(s, 20); len(units) != 0 {
			t.Errorf("%d units are handed out beside those that nobody knows the time of", len(units))
		}

		for _, u := range held {
			w.Takes(s, "ann", u, 10)
		}

		for units := w.Next(s, 20); len(units) > 0; units = w.Next(s, 20) {
			for _, u := range units {
				w.Takes(s, "ann", u, 10)
			}
		}
		if got := w.spent().Millis; got != 100 {
			t.Errorf("%d ms are spent, want 100", got)
		}
	})
}

// More money, and a round more, and it goes on.
func TestMoneyIsRaised(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.paid(50)
		s := w.Join("ann")
		for units := w.Next(s, 20); len(units) > 0; units = w.Next(s, 20) {
			for _, u := range units {
				w.Takes(s, "ann", u, 10)
			}
		}

		// Before it has ended it takes up again as if nothing had been.
		c := asked[api.Campaign](w, "POST", "/v1/campaigns/c/extend", `{"money": 0.0001}`)
		if units := w.Next(s, 20); len(units) == 0 || c.Money != .0001 {
			t.Fatalf("%+v", c)
		} else {
			for _, u := range units {
				w.Takes(s, "ann", u, 10)
			}
		}

		for units := w.Next(s, 20); len(units) > 0; units = w.Next(s, 20) {
			for _, u := range units {
				w.Takes(s, "ann", u, 10)
			}
		}

		w.Pass(time.Minute)
		if c := w.Show("c"); c.State != "done_short" || w.spent().Millis != 100 {
			t.Fatalf("%s, %+v", c.State, w.spent())
		}

		w.Check(coordinatortest.Exact)
		made := w.Show("c").Samples
		asked[api.Campaign](w, "POST", "/v1/campaigns/c/extend", fmt.Sprintf(`{"money": 0.0005, "rounds": 2, "samples": %d}`, made+1000))
		if units := w.Next(s, 20); len(units) != 0 {
			t.Errorf("%v were given up, and are made for nobody", units)
		}
		w.Train("v1")
		if units := w.Next(s, 20); len(units) == 0 || slices.ContainsFunc(units, func(u loop.Unit) bool { return u.Round != 2 }) {
			t.Errorf("%v are handed out: %+v", units, w.Show("c"))
		}
	})
}

// A stopping worker returns the units that it will not finish, and another worker gets them immediately.
func TestGivenBack(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.paid(1_000_000)
		ann := w.Join("ann")
		u := w.Next(ann, 1)[0]
		w.Idle(7 * time.Millisecond)
		if err := w.Coord.Fail(t.Context(), ann, u, ""); err != nil {
			t.Fatal(err)
		}

		if got := w.Next(w.Join("bob"), 20); !slices.Contains(got, u) {
			t.Errorf("bob makes %v, and not %v", got, u)
		}
		w.Pass(2 * coordinator.ReportEvery)
		if got := w.spent(); got.Millis != 0 {
			t.Errorf("%+v is charged without a reading", got)
		}
	})
}

// A unit's usage counts once, however often it is delivered and even if responses are lost. A unit that failed, hung or
// vanished counts as far as it ran.
func TestMetersCountOnce(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.paid(1_000_000)
		s := w.Join("ann")
		wants := func(what string, millis uint64) {
			t.Helper()
			w.Pass(2 * coordinator.ReportEvery)
			if got := w.spent(); got != (state.Spent{Millis: millis, Micros: millis}) {
				t.Errorf("%s: %+v, want %d", what, got, millis)
			}
		}
		first := w.Next(s, 1)[0]
		times := 0
		w.Lose = func() coordinatortest.Loss {
			if times++; times < 3 {
				return coordinatortest.AnswerLost
			}
			return coordinatortest.NothingLost
		}
		w.Takes(s, "ann", first, 1000)
		wants("answers lost", 1000)
		w.Takes(s, "ann", first, 1000)
		wants("delivered again", 1000)

		units := w.Next(s, 3)
		w.Idle(7 * time.Millisecond)
		if err := w.Coord.Fail(t.Context(), s, units[0], "out of memory"); err != nil {
			t.Fatal(err)
		}
		w.Coord.Metered(w.Meter("ann", units[0], 7, nil))
		wants("failed after 7 ms", 1007)
		w.Takes(s, "ann", units[1], 500)
		wants("another took 500", 1507)

		w.Pass(20 * time.Second) // the failed unit may be handed out again
		w.Next(s, 3)
		w.Idle(5 * time.Millisecond)
		w.Coord.Leave(s, nil)     // two slots, four units: one since half a minute, one since 5 ms
		limit := uint64(2 * 1000) // what the longest was reserved
		wants("vanished", 1507+limit+5)
	})
}

// A term's memory of workers grows neither with the workers that come and go, nor with their failed units.
func TestMetersForgetWhoIsGone(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.paid(1_000_000)
		w.Pass(time.Minute)
		for i := range 5 {
			name := fmt.Sprintf("w%d", i)
			s := w.Join(name)
			units := w.Next(s, 3)
			w.Takes(s, name, units[0], 10)
			w.Idle(time.Millisecond)
			if err := w.Coord.Fail(t.Context(), s, units[1], "out of memory"); err != nil {
				t.Fatal(err)
			}

			w.Coord.View(func(_ *state.State, l *coordinator.Leadership) {
				if n := l.Leader().RetainedEntries(); n != 1 { // the meter of this process
					t.Errorf("%d things are remembered, though the worker has failed or delivered all", n)
				}
			})

			w.Pass(2 * coordinator.ReportEvery) // all is noted before it leaves, and units[2] is charged when it does
			w.Coord.Leave(s, nil)
			w.Pass(time.Minute)
		}

		s := w.Join("last")
		for units := w.Next(s, 20); len(units) > 0; units = w.Next(s, 20) {
			for _, u := range units {
				w.Takes(s, "last", u, 10)
			}
		}

		w.Coord.Leave(s, nil)
		w.Pass(time.Minute)
		w.Coord.View(func(_ *state.State, l *coordinator.Leadership) {
			if n := l.Leader().RetainedEntries(); n != 0 {
				t.Errorf("%d things are remembered of workers that are gone, and units that are settled", n)
			}
		})
	})
}
