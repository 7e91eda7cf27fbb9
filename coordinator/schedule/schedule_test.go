package schedule

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func at(seconds float64) time.Time { return start.Add(time.Duration(seconds * float64(time.Second))) }

func maker(name, hwType string, generators ...string) loop.Worker {
	w := loop.Worker{Name: name, Type: hwType, Slots: 1}
	for _, g := range generators {
		w.Generators = append(w.Generators, loop.Generator{Name: g, Version: "1"})
	}
	return w
}

func run(campaign string, round int, first, count uint64) Run {
	return Run{Place: Place{Campaign: campaign, Round: round}, First: first, Count: count, Generator: "g", UnitSize: 50}
}

func ids(leases []loop.Lease) []string {
	var out []string
	for _, l := range leases {
		out = append(out, l.Unit.ID())
	}
	return out
}

func wantIDs(t *testing.T, got []loop.Lease, want ...string) {
	t.Helper()
	if !slices.Equal(ids(got), want) {
		t.Fatalf("leased %v, want %v", ids(got), want)
	}
}

func wantFlow(t *testing.T, s *Schedule, p Place, inFlight, pending uint64) {
	t.Helper()
	if f, n := s.InFlight(p); f != inFlight || n != pending {
		t.Fatalf("in flight %d, pending %d; want %d, %d (I3)", f, n, inFlight, pending)
	}
}

func TestUnitsAreCutFromRuns(t *testing.T) {
	s := New(Options{})
	s.Join(maker("a", "H100", "g"), at(0))
	s.Offer(run("c", 1, 0, 120), at(0))
	s.Offer(run("c", 1, 0, 120), at(0)) // again is harmless
	wantFlow(t, s, Place{Campaign: "c", Round: 1}, 0, 120)
	wantIDs(t, s.Next("a", 2, at(0)), "c.1-t0-0-0-50", "c.1-t0-0-50-50")
	wantFlow(t, s, Place{Campaign: "c", Round: 1}, 100, 20)
	wantIDs(t, s.Next("a", 5, at(0)), "c.1-t0-0-100-20")
	wantIDs(t, s.Next("a", 5, at(0)))
}

// An engine that makes 32 samples in the time of one is asked for whole batches, however slow it
// is, unless the campaign wants smaller units.
func TestUnitsAreWholeBatches(t *testing.T) {
	for _, c := range []struct {
		unitSize, batch int
		first           []string
	}{
		{unitSize: 50, batch: 32, first: []string{"c.1-t0-0-0-32", "c.1-t0-0-32-32"}},
		{unitSize: 100, batch: 32, first: []string{"c.1-t0-0-0-96", "c.1-t0-0-96-32"}},
		{unitSize: 50, batch: 64, first: []string{"c.1-t0-0-0-50", "c.1-t0-0-50-40"}},
	} {
		s := New(Options{UnitTime: 40 * time.Second})
		engine := maker("a", "H100", "g")
		engine.Needs = map[string]loop.Need{"g": {Batch: c.batch}}
		s.Join(engine, at(0))

		for first := uint64(0); first < 200; first += 50 { // as the leader offers them: unit by unit
			r := run("c", 1, first, 50)
			r.UnitSize = c.unitSize
			s.Offer(r, at(0))
		}
		leases := s.Next("a", 1, at(0))
		s.Staged(leases[0].Unit, "a", 1000*int64(leases[0].Unit.Count), at(0)) // a second each
		wantIDs(t, append(leases, s.Next("a", 1, at(0))...), c.first...)
	}
}

func TestOnlyGeneratorsThatAWorkerHas(t *testing.T) {
	s := New(Options{})
	s.Join(maker("a", "H100", "other"), at(0))
	s.Offer(run("c", 1, 0, 50), at(0))
	wantIDs(t, s.Next("a", 1, at(0)))
	wantIDs(t, s.Next("stranger", 1, at(0)))
	s.Join(maker("a", "H100", "other", "g"), at(0))
	wantIDs(t, s.Next("a", 1, at(0)), "c.1-t0-0-0-50")
}

// Draft and final images of one generator go to workers that support the setting, and have separate throughput
// estimates.
func TestSettingsHaveTheirOwnSpeed(t *testing.T) {
	s := New(Options{UnitTime: 50 * time.Second})
	knows := maker("a", "H100", "g")
	knows.Settings = map[string]loop.Choices{"g": {"fidelity": {"draft", "final"}}}
	s.Join(knows, at(0))
	s.Join(maker("old", "H100", "g"), at(0))

	for _, fidelity := range []string{"draft", "final"} {
		r := run(fidelity, 1, 0, 100)
		r.Settings = loop.Settings{"fidelity": fidelity}
		s.Offer(r, at(0))
	}

	wantIDs(t, s.Next("old", 9, at(0)))
	s.Leave("old", at(0))
	leases := s.Next("a", 3, at(0))
	wantIDs(t, leases, "draft.1-t0-0-0-50", "draft.1-t0-0-50-50", "final.1-t0-0-0-50")
	s.Staged(leases[0].Unit, "a", 50*100, at(0))
	s.Staged(leases[2].Unit, "a", 50*10_000, at(0))
	wantIDs(t, s.Next("a", 1, at(0)), "final.1-t0-0-50-5") // and not the 50 of a draft's speed
}

// The components of a campaign whose settings differ by split have their own speeds.
func TestSettingsBySplitHaveTheirOwnSpeed(t *testing.T) {
	s := New(Options{UnitTime: 50 * time.Second, NoSpeculation: true})
	for name, fidelities := range map[string][]string{"a": {"draft", "final"}, "drafts": {"draft"}} {
		w := maker(name, "H100", "g")
		w.Settings = map[string]loop.Choices{"g": {"fidelity": fidelities}}
		s.Join(w, at(0))
	}

	for _, domain := range []sample.Domain{sample.Train, sample.Evaluation} {
		r := run("c", 1, 0, 100)
		r.Domain, r.Settings, r.Rules = domain, loop.Settings{"fidelity": "draft"}, loop.SettingsRules{{Split: "evaluation", Settings: loop.Settings{"fidelity": "final"}}}
		r.Own = r.Rules.Within(r.Settings, &space.Component{Domain: domain})
		s.Offer(r, at(0))
	}

	wantIDs(t, s.Next("drafts", 9, at(0)))
	for _, l := range s.Next("a", 2, at(0)) {
		s.Staged(l.Unit, "a", map[sample.Domain]int64{sample.Train: 100, sample.Evaluation: 10_000}[l.Unit.Domain]*int64(l.Unit.Count), at(0))
	}

	sizes := map[sample.Domain]int{}
	for _, l := range s.Next("a", 2, at(0)) {
		sizes[l.Unit.Domain] = l.Unit.Count
	}
	if sizes[sample.Train] != 50 || sizes[sample.Evaluation] != 5 {
		t.Errorf("unit sizes %v, want 50 drafts and 5 final samples", sizes)
	}
}

// An attempt that the schedule learns of from a worker has the requirements of its place.
func TestAnnouncedAttemptKeepsRequirements(t *testing.T) {
	s := New(Options{})
	pinned := run("pinned", 1, 0, 50)
	pinned.Version = "2"
	current := maker("current", "H100", "g")
	current.Generators[0].Version = "2"
	current.Holds = []loop.Unit{{Campaign: "pinned", Round: 1, Attempt: 1, Count: 50}}
	s.Offer(pinned, at(0))
	s.Join(current, at(0))
	s.Leave("current", at(1))
	s.Join(maker("other", "H100", "g"), at(1))
	wantIDs(t, s.Next("other", 9, at(1)))
}

// Within a campaign, the oldest round goes first even if it was offered last, rejected samples go before fresh ones,
// and components take turns.
func TestOrder(t *testing.T) {
	s := New(Options{})
	s.Join(maker("a", "H100", "g"), at(0))
	s.Offer(run("c", 2, 0, 50), at(0))
	s.Offer(run("c", 1, 0, 100), at(0))
	second := run("c", 1, 0, 100)
	second.Component = 1
	s.Offer(second, at(0))
	retry := run("c", 1, 7, 1)
	retry.Component, retry.Attempt = 2, 1
	s.Offer(retry, at(0))
	wantIDs(t, s.Next("a", 9, at(0)), "c.1-t2-1-7-1",
		"c.1-t0-0-0-50", "c.1-t1-0-0-50", "c.1-t0-0-50-50", "c.1-t1-0-50-50", "c.2-t0-0-0-50")
}

// C4: a rejected attempt goes to another worker, if there is one, for a while.
func TestRejectedAttemptAvoidsItsWorker(t *testing.T) {
	retry := func(s *Schedule) {
		r := run("c", 1, 3, 1)
		r.Attempt, r.Avoid = 1, "a"
		s.Offer(r, at(0))
	}
	t.Run("another worker", func(t *testing.T) {
		s := New(Options{})
		s.Join(maker("a", "H100", "g"), at(0))
		s.Join(maker("b", "H100", "g"), at(0))
		retry(s)
		s.Offer(run("c", 1, 50, 250), at(0))
		wantIDs(t, s.Next("a", 1, at(0)), "c.1-t0-0-50-50")
		wantIDs(t, s.Next("b", 1, at(0)), "c.1-t0-1-3-1")
	})

	t.Run("only worker", func(t *testing.T) {
		s := New(Options{})
		s.Join(maker("a", "H100", "g"), at(0))
		s.Join(maker("b", "H100", "other"), at(0))
		retry(s)
		wantIDs(t, s.Next("a", 9, at(0)), "c.1-t0-1-3-1")
	})

	t.Run("for a while", func(t *testing.T) {
		s := New(Options{})
		s.Join(maker("a", "H100", "g"), at(0))
		s.Join(maker("b", "H100", "g"), at(0))
		retry(s)
		wantIDs(t, s.Next("a", 9, at(59)))
		if due, ok := s.NextEvent(); !ok || !due.Equal(at(60)) {
			t.Fatalf("due %v, %v; want a minute", due, ok)
		}
		wantIDs(t, s.Next("a", 9, at(60)), "c.1-t0-1-3-1")
	})

	t.Run("of many workers", func(t *testing.T) {
		// Each worker gets the best unit that it may have, regardless of the units that the others avoid.
		s := New(Options{})
		for _, name := range []string{"a", "b", "c", "d"} {
			s.Join(maker(name, "H100", "g"), at(0))
			r := run("c", 1, uint64(len(s.workers)), 1)
			r.Attempt, r.Avoid = 1, name
			s.Offer(r, at(0))
		}

		wantIDs(t, s.Next("a", 1, at(0)), "c.1-t0-1-2-1")
		wantIDs(t, s.Next("b", 1, at(0)), "c.1-t0-1-1-1")
		wantIDs(t, s.Next("c", 1, at(0)), "c.1-t0-1-4-1")
		wantIDs(t, s.Next("d", 1, at(0)), "c.1-t0-1-3-1")
	})
}

// A lost unit is handed out again under the same name, so with the same seeds (C5);
// and first. One that is lost twice comes in halves, behind the others.
func TestLeaveAndExpireKeepUnits(t *testing.T) {
	s := New(Options{FirstLease: time.Minute})
	s.Join(maker("a", "H100", "g"), at(0))
	s.Offer(run("c", 1, 0, 180), at(0))
	wantIDs(t, s.Next("a", 2, at(0)), "c.1-t0-0-0-50", "c.1-t0-0-50-50")
	s.Leave("a", at(1))
	s.Join(maker("b", "H100", "g"), at(1))
	wantFlow(t, s, Place{Campaign: "c", Round: 1}, 0, 180)

	// b's hardware has turned out slow: fresh units would be cut to 11 samples.
	s.rates.observe("H100", "g", 1, 5000, 1)
	wantIDs(t, s.Next("b", 3, at(1)), "c.1-t0-0-0-50", "c.1-t0-0-50-50", "c.1-t0-0-100-11")
	s.Join(maker("a", "L40S", "g"), at(1))
	due, _ := s.NextEvent()
	if got := s.Expire(due.Add(-time.Nanosecond)); len(got) != 0 {
		t.Fatalf("expired %v before their time", got)
	}

	var back []string
	for at, ok := s.NextEvent(); ok && len(back) < 3; at, ok = s.NextEvent() {
		for _, g := range s.Expire(at) {
			back = append(back, g.Worker+" "+g.Lease.Unit.ID())
		}
	}

	if want := []string{"b c.1-t0-0-100-11", "b c.1-t0-0-0-50", "b c.1-t0-0-50-50"}; !sameSet(back, want) {
		t.Fatalf("expired %v, want %v", back, want)
	}

	s.Leave("b", due)
	got := ids(s.Next("a", 9, due))
	if !sameSet(got, []string{"c.1-t0-0-50-50", "c.1-t0-0-100-11", "c.1-t0-0-111-50", "c.1-t0-0-161-19", "c.1-t0-0-0-25", "c.1-t0-0-25-25"}) {
		t.Fatalf("leased %v", got)
	}
	if last := got[len(got)-2:]; !sameSet(last, []string{"c.1-t0-0-0-25", "c.1-t0-0-25-25"}) {
		t.Errorf("%v came last", last)
	}
}

func sameSet(a, b []string) bool {
	a, b = slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b))
	return slices.Equal(a, b)
}

func TestLeaseTime(t *testing.T) {
	s := New(Options{})
	s.Join(maker("a", "H100", "g"), at(0))
	s.Offer(run("c", 1, 0, 1000), at(0))
	s.Next("a", 1, at(0))
	if due, _ := s.NextEvent(); !due.Equal(at(300)) {
		t.Fatalf("nothing learned: due %v, want 5 min", due.Sub(start))
	}

	u := loop.Unit{Campaign: "c", Round: 1, First: 0, Count: 50}
	s.Staged(u, "a", 40_000, at(40)) // 0.8 s a sample
	s.Done(u, at(41))
	s.Next("a", 1, at(100))
	if due, _ := s.NextEvent(); !due.Equal(at(100 + 5*40)) {
		t.Fatalf("learned 40 s a unit: due %v, want 300 s", due.Sub(start))
	}

	// A straggler moves the rate by no more than 2.5 times would.
	s.Staged(loop.Unit{Campaign: "c", Round: 1, First: 50, Count: 50}, "a", 4_000_000, at(100))
	if m, _ := s.rates.perSample("H100", "g"); m < 1039 || m > 1041 {
		t.Fatalf("a straggler made the rate %v ms a sample, want 1040", m)
	}
}

// Each slot may first have to load the generator, and has time to; once all have, fast
// work has a minute. After a failure the process may be another.
func TestLeaseTimeToLoad(t *testing.T) {
	s := New(Options{})
	s.rates.observe("H100", "g", 50, 50, 1)
	a := maker("a", "H100", "g")
	a.Slots = 2
	s.Join(a, at(0))
	s.Offer(run("c", 1, 0, 1000), at(0))
	due := func(seconds, want float64) {
		t.Helper()
		u := s.Next("a", 1, at(seconds))[0].Unit
		if got := deadlineOf(s, u).Sub(at(seconds)).Seconds(); got < want || got > want+1 {
			t.Errorf("after %v s %s has %v s, want %v", seconds, u.ID(), got, want)
		}
	}

	made := func(first uint64, seconds float64) {
		u := loop.Unit{Campaign: "c", Round: 1, First: first, Count: 50}
		s.Staged(u, "a", 50, at(seconds))
		s.Done(u, at(seconds))
	}

	due(0, 300)
	due(0, 300)
	made(0, 1)
	due(1, 300)
	made(50, 2)
	due(2, 60)
	s.Failed(loop.Unit{Campaign: "c", Round: 1, First: 100, Count: 50}, "a", at(3))
	ahead := loop.Unit{Campaign: "c", Round: 1, First: 150, Count: 50}
	if got := deadlineOf(s, ahead); !got.Equal(at(303)) {
		t.Errorf("what it had been leased is due after %v, want 303 s", got.Sub(start))
	}
	due(3, 300)
}

// Among generators that are equally urgent a worker gets the one that its
// hardware is best at, compared with the others'.
func TestComparativeAdvantage(t *testing.T) {
	s := New(Options{})
	for _, g := range []string{"g", "h"} {
		r := run("c", 1, 0, 500)
		r.Generator = g
		if g == "h" {
			r.Component = 1
		}
		s.Offer(r, at(0))
	}

	s.Join(maker("a", "A100", "g", "h"), at(0))
	s.Join(maker("b", "H100", "g", "h"), at(0))
	s.rates.observe("H100", "g", 1, 100, 1)
	s.rates.observe("A100", "g", 1, 300, 1)
	s.rates.observe("H100", "h", 1, 200, 1)
	s.rates.observe("A100", "h", 1, 250, 1)

	for range 3 {
		if got := s.Next("a", 1, at(0)); got[0].Generator != "h" {
			t.Fatalf("A100 got %v, though it is nearly as good as any at h", got)
		}
	}
}

// C9: the units that a reconnecting worker announces are in flight with it, in either order of Offer and Join. Units
// that another worker has stay there.
func TestHolds(t *testing.T) {
	place := Place{Campaign: "c", Round: 1}
	held := loop.Unit{Campaign: "c", Round: 1, First: 10, Count: 50}
	back := maker("a", "H100", "g")
	back.Holds = []loop.Unit{held}
	t.Run("join, then offer", func(t *testing.T) {
		s := New(Options{})
		s.Join(back, at(0))
		s.Offer(run("c", 1, 0, 100), at(0))
		wantFlow(t, s, place, 50, 50)
		s.Join(maker("b", "H100", "g"), at(0))
		wantIDs(t, s.Next("b", 9, at(0)), "c.1-t0-0-0-10", "c.1-t0-0-60-40")
		s.Leave("a", at(1))
		wantIDs(t, s.Next("b", 9, at(1)), held.ID())
	})

	t.Run("offer, then join", func(t *testing.T) {
		s := New(Options{})
		s.Offer(run("c", 1, 0, 100), at(0))
		s.Join(back, at(0))
		wantFlow(t, s, place, 50, 50)
		wantIDs(t, s.Next("a", 9, at(0)), "c.1-t0-0-0-10", "c.1-t0-0-60-40")
	})

	t.Run("leave before offer", func(t *testing.T) {
		s := New(Options{})
		s.Join(back, at(0))
		s.Leave("a", at(0))
		wantFlow(t, s, place, 0, 0)
		s.Offer(run("c", 1, 0, 100), at(0))
		wantFlow(t, s, place, 0, 100)
	})

	t.Run("partly with another", func(t *testing.T) {
		s := New(Options{})
		s.Join(maker("b", "H100", "g"), at(0))
		s.Offer(run("c", 1, 0, 100), at(0))
		wantIDs(t, s.Next("b", 1, at(0)), "c.1-t0-0-0-50")
		s.Join(back, at(0)) // indices 50 to 59 are unassigned
		wantFlow(t, s, place, 60, 40)
		s.Failed(held, "a", at(0))
		wantFlow(t, s, place, 50, 50)
		s.Leave("a", at(1))
		wantIDs(t, s.Next("b", 9, at(10)), "c.1-t0-0-50-10", "c.1-t0-0-60-40")
	})
}

// C9: a staged unit has no lease; the response again reopens it; a lost delivery does not stay in flight forever.
func TestStaged(t *testing.T) {
	place := Place{Campaign: "c", Round: 1}
	u := loop.Unit{Campaign: "c", Round: 1, First: 0, Count: 50}
	set := func(t *testing.T) *Schedule {
		s := New(Options{})
		s.Join(maker("a", "H100", "g"), at(0))
		s.Offer(run("c", 1, 0, 50), at(0))
		s.Next("a", 1, at(0))
		s.Staged(u, "a", 1000, at(1))
		s.Leave("a", at(1))
		wantFlow(t, s, place, 50, 0)
		s.Join(maker("b", "H100", "g"), at(2))
		wantIDs(t, s.Next("b", 1, at(2)))
		return s
	}

	t.Run("done", func(t *testing.T) {
		s := set(t)
		s.Done(u, at(3))
		wantFlow(t, s, place, 0, 0)
		if _, ok := s.NextEvent(); ok {
			t.Fatal("something is still due")
		}
	})

	t.Run("again", func(t *testing.T) {
		s := set(t)
		s.Requeue(u, at(3))
		wantIDs(t, s.Next("b", 1, at(3)), u.ID())
	})

	t.Run("refused", func(t *testing.T) {
		s := set(t)
		s.Failed(u, "a", at(3))
		wantIDs(t, s.Next("b", 1, at(3)))
		wantIDs(t, s.Next("b", 1, at(4)), u.ID())
	})

	t.Run("astray", func(t *testing.T) {
		s := set(t)
		if got := s.Expire(at(86400)); len(got) > 0 {
			t.Fatalf("expired %v", got)
		}
		if got := s.Expire(at(1 + 86400)); len(got) != 1 || got[0].Lease.Unit != u || got[0].Worker != "a" {
			t.Fatalf("expired %v", got)
		}
		wantIDs(t, s.Next("b", 1, at(86401)), u.ID())
	})

	t.Run("by the first of two holders", func(t *testing.T) {
		s := New(Options{FirstLease: time.Minute})
		s.Join(maker("a", "H100", "g"), at(0))
		s.Offer(run("c", 1, 0, 50), at(0))
		s.Next("a", 1, at(0))
		s.Join(maker("b", "H100", "g"), at(0))
		s.Expire(at(60))
		wantIDs(t, s.Next("b", 1, at(60)), u.ID())
		s.Staged(u, "a", 1000, at(61)) // it was only slow
		s.Leave("b", at(62))
		wantFlow(t, s, place, 50, 0)
	})
}

// A unit that fails is not leased in a tight loop, not even to the only worker.
func TestFailuresPause(t *testing.T) {
	s := New(Options{})
	s.Join(maker("a", "H100", "g"), at(0))
	s.Offer(run("c", 1, 0, 1), at(0))

	u := s.Next("a", 1, at(0))[0].Unit
	now := at(0)
	for _, pause := range []time.Duration{1, 2, 4, 8, 16, 32, 60, 60} {
		s.Failed(u, "a", now)
		due := now.Add(pause * time.Second)
		wantIDs(t, s.Next("a", 1, due.Add(-time.Millisecond)))
		wantIDs(t, s.Next("a", 1, due), u.ID())
		now = due
	}

	s.Failed(u, "b", now) // not b's to give back
	wantFlow(t, s, PlaceOf(u), 1, 0)
}

// A unit that keeps failing is bisected, so most of it is generated, whether it was too large or has a poison sample.
func TestFailuresHalve(t *testing.T) {
	s := New(Options{})
	s.Join(maker("a", "H100", "g"), at(0))
	s.Offer(run("c", 1, 0, 50), at(0))

	made, failures := 0, 0
	for now := at(0); made < 43; now = now.Add(time.Minute) {
		if failures > 20 {
			t.Fatalf("%d samples are made after %d failures", made, failures)
		}

		for _, l := range s.Next("a", 9, now) {
			if u := l.Unit; u.First <= 17 && 17 < u.First+uint64(u.Count) {
				s.Failed(u, "a", now)
				failures++
			} else {
				s.Staged(u, "a", 1000, now)
				s.Done(u, now)
				made += u.Count
			}
		}
	}

	if failures > 10 {
		t.Errorf("%d failures", failures)
	}
}

// A generator so slow that no unit ends within its lease gets smaller ones, although nothing
// is known of how long it takes; and so does one that no worker survives.
func TestTimeoutsHalve(t *testing.T) {
	for _, what := range []string{"expires", "leaves"} {
		s := New(Options{FirstLease: time.Minute})
		s.Offer(run("c", 1, 0, 50), at(0))

		now, made := at(0), 0
		for tries := 0; made < 50; tries++ {
			if tries > 20 {
				t.Fatalf("%s: %d samples are made after %d tries", what, made, tries)
			}

			s.Join(maker("a", "H100", "g"), now)
			for _, l := range s.Next("a", 1, now) {
				if l.Unit.Count <= 20 {
					s.Staged(l.Unit, "a", 1000, now)
					s.Done(l.Unit, now)
					made += l.Unit.Count
				}
			}

			now = now.Add(10 * time.Minute)
			if what == "leaves" {
				s.Leave("a", now)
			}
			s.Expire(now)
		}
	}
}

// C4: what is known of an attempt is forgotten when a later one is open.
func TestLaterAttempt(t *testing.T) {
	place := Place{Campaign: "c", Round: 1}
	s := New(Options{FirstLease: time.Minute})
	s.Join(maker("a", "H100", "g"), at(0))
	s.Offer(run("c", 1, 0, 50), at(0))
	s.Next("a", 1, at(0))
	retry := run("c", 1, 20, 5)
	retry.Attempt = 1
	s.Offer(retry, at(0))
	wantFlow(t, s, place, 45, 5)
	s.Offer(run("c", 1, 0, 50), at(0)) // a view that is behind
	wantFlow(t, s, place, 45, 5)
	s.Expire(at(60))
	wantIDs(t, s.Next("a", 9, at(120)), "c.1-t0-1-20-5", "c.1-t0-0-0-20", "c.1-t0-0-25-25")
}

func TestDrop(t *testing.T) {
	s := New(Options{})
	s.Join(maker("a", "H100", "g"), at(0))
	s.Offer(run("c", 1, 0, 100), at(0))
	s.Offer(run("d", 1, 0, 100), at(0))
	u := s.Next("a", 1, at(0))[0].Unit
	s.Drop("c")
	wantFlow(t, s, PlaceOf(u), 0, 0)
	s.Failed(u, "a", at(1))
	wantIDs(t, s.Next("a", 9, at(100)), "d.1-t0-0-0-50", "d.1-t0-0-50-50")
}

// Equal calls, equal answers, though maps are iterated inside.
func TestDeterministic(t *testing.T) {
	trace := func() string {
		s := New(Options{FirstLease: 30 * time.Second, MinLease: time.Second})
		r := rand.New(rand.NewPCG(1, 2))
		var out string
		for i := range 400 {
			now := at(float64(i))
			name := string(rune('a' + r.IntN(6)))
			switch r.IntN(6) {
			case 0:
				s.Join(maker(name, []string{"H100", "A100"}[r.IntN(2)], "g"), now)
			case 1:
				s.Leave(name, now)
			case 2:
				u := run("c", 1+r.IntN(3), uint64(r.IntN(500)), uint64(r.IntN(200)))
				u.Component, u.Attempt, u.Avoid = r.IntN(3), r.IntN(2), name
				s.Offer(u, now)
			case 3:
				out += fmt.Sprint(s.Expire(now))
			default:
				for _, l := range s.Next(name, 3, now) {
					out += l.Unit.ID() + " "
					if r.IntN(2) == 0 {
						s.Staged(l.Unit, name, int64(r.IntN(90_000)), now)
						s.Done(l.Unit, now)
					}
				}
			}
		}

		return out
	}
	first := trace()
	for range 5 {
		if again := trace(); again != first {
			t.Fatal("two equal runs differ")
		}
	}
}

// 10,000 workers, 600 components: one round trip of a unit, from Next to Done.
func BenchmarkDecision(b *testing.B) {
	s := New(Options{})
	const workers = 10_000
	for c := range 600 {
		r := run("c", 1+c%4, 0, 1<<31)
		r.Component, r.Count = c, 1<<20
		s.Offer(r, start)
	}

	type holding struct {
		name string
		unit loop.Unit
	}
	ring := make([]holding, workers)
	for i := range ring {
		name := fmt.Sprintf("w%05d", i)
		s.Join(maker(name, []string{"H100", "A100", "L40S"}[i%3], "g"), start)
		ring[i] = holding{name, s.Next(name, 1, start)[0].Unit}
	}

	now, i := start, 0
	for b.Loop() {
		h := &ring[i%workers]
		now = now.Add(4 * time.Millisecond)
		s.Staged(h.unit, h.name, 40_000, now)
		s.Done(h.unit, now)
		next := s.Next(h.name, 1, now)
		if len(next) == 0 {
			b.Fatal("nothing left to lease")
		}
		h.unit = next[0].Unit
		i++
	}
}

// A watched worker gets an eighth of a unit, but at least one batch of its engine.
func TestWatchedWorkersHaveSmallUnits(t *testing.T) {
	s := New(Options{})
	engine := maker("b", "H100", "g")
	engine.Needs = map[string]loop.Need{"g": {Batch: 10}}
	s.Join(maker("a", "H100", "g"), at(0))
	s.Join(engine, at(0))
	s.Offer(run("c", 1, 0, 500), at(0))
	for _, name := range []string{"a", "b"} {
		s.SetSmallUnits(name, "g", true)
	}

	wantIDs(t, s.Next("a", 1, at(0)), "c.1-t0-0-0-6")
	wantIDs(t, s.Next("b", 1, at(0)), "c.1-t0-0-6-10")
	s.SetSmallUnits("a", "g", false)
	wantIDs(t, s.Next("a", 1, at(0)), "c.1-t0-0-16-50")
}

// deadlineOf is when the lease of a unit ends.
func deadlineOf(s *Schedule, u loop.Unit) time.Time {
	for _, d := range s.deadlines {
		if d.lease.unit == u {
			return d.deadline
		}
	}
	return time.Time{}
}

// An attempt that a worker announces after a failover has no offer of its own.
func TestALaterAttemptKeepsTheBlocksOfItsPlace(t *testing.T) {
	s := New(Options{})
	at := Place{Campaign: "c", Round: 1}
	s.Offer(Run{Place: at, Generator: "g", Count: 8, UnitSize: 8, Block: 4}, time.Time{})

	if got := s.track(at, 1).block; got != 4 {
		t.Errorf("the second attempt has blocks of %d", got)
	}
}

func TestUnitsOfLargeSamplesAreBoundedByBytes(t *testing.T) {
	s := New(Options{})
	s.Join(maker("a", "H100", "g"), at(0))
	s.Offer(run("c", 1, 0, 500), at(0))
	wantIDs(t, s.Next("a", 1, at(0)), "c.1-t0-0-0-50")

	s.SetSampleBytes("c", maxUnitBytes/8)
	wantIDs(t, s.Next("a", 1, at(0)), "c.1-t0-0-50-8")
}

// C19.
func TestUnitsFitTheDisksOfTheWorkerAndTheServer(t *testing.T) {
	s := New(Options{MaxUnitBytes: 10 << 20})
	s.Join(maker("a", "H100", "g"), at(0))
	s.Offer(run("c", 1, 0, 500), at(0))
	s.SetSampleBytes("c", 1<<20)
	wantIDs(t, s.Next("a", 1, at(0)), "c.1-t0-0-0-10")

	s.SetMaxUnitBytes("a", 4<<20)
	wantIDs(t, s.Next("a", 1, at(0)), "c.1-t0-0-10-4")
}

// C19.
func TestAUnitThatLacksRoomHalvesItselfAndTheNextUnits(t *testing.T) {
	s := New(Options{})
	s.Join(maker("a", "H100", "g"), at(0))
	s.SetMaxUnitBytes("a", 4<<20)
	s.Offer(run("c", 1, 0, 75), at(0))

	s.LackedRoom(s.Next("a", 1, at(0))[0].Unit, "a", at(0))

	wantIDs(t, s.Next("a", 1, at(0)), "c.1-t0-0-50-25")
	later := at(0).Add(2 * time.Minute)
	retried := s.Next("a", 3, later)
	if len(retried) != 2 || retried[0].Unit.Count != 25 || retried[1].Unit.Count != 25 {
		t.Errorf("got %v, want both halves", retried)
	}
}
