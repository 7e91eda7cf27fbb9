package schedule

import (
	"fmt"
	"testing"
	"time"

	"hone/loop"
)

// planned is a schedule with a plan for two generators, and the names of its workers.
func planned(t *testing.T) (*Schedule, []string) {
	t.Helper()
	s := New(Options{})
	names := crowd(s, 8, "g", "h")

	for _, g := range []string{"g", "h"} {
		s.Loaded(g, 90_000)
		r := run("of "+g, 1, 0, 4000)
		r.Generator = g
		s.Offer(r, start)
	}
	plan(t, s, start)
	return s, names
}

// A pool that shrinks to zero workers leaves no timer that keeps firing, and the next worker generates all remaining
// samples.
func TestPoolShrinksToZero(t *testing.T) {
	s, names := planned(t)
	for _, name := range names {
		s.Next(name, 2, at(1))
	}

	for _, name := range names {
		s.Leave(name, at(2))
	}

	now := at(2)
	for turns := 0; ; turns++ {
		due, ok := s.NextEvent()
		if !ok {
			break
		}
		if turns == 100 {
			t.Fatal("the schedule is due again and again")
		}

		now = later(now, due)
		s.Expire(now)
		if p := s.Problem(now); p != nil {
			t.Fatal("there is a plan for nobody")
		}
	}

	last := maker("last", "H100", "g", "h")
	s.Join(last, now)
	for made := 0; made < 8000; {
		leases := s.Next("last", 1, now)
		if len(leases) == 0 {
			t.Fatalf("nothing is left after %d of 8000 samples", made)
		}
		u := leases[0].Unit
		now = now.Add(time.Duration(u.Count) * time.Second)
		s.Staged(u, "last", int64(u.Count)*1000, now)
		s.Done(u, now)
		made += u.Count
	}
}

// A clock that goes back changes nothing, and one that jumps ahead ends leases, not units: each is
// leased once more, under the same name.
func TestClockJumps(t *testing.T) {
	s, names := planned(t)
	held := make(map[loop.Unit]bool)
	var first loop.Unit
	for i, name := range names {
		for _, l := range s.Next(name, 1, at(float64(-3600*i))) {
			if held[l.Unit] = true; i == 0 {
				first = l.Unit
			}
		}
	}

	if len(held) != len(names) {
		t.Fatalf("%d workers have %d units", len(names), len(held))
	}

	s.Staged(first, names[0], 1000, at(-7200)) // before it was begun
	s.Done(first, at(-7200))
	delete(held, first)

	ahead := start.AddDate(20, 0, 0)
	for _, g := range s.Expire(ahead) {
		if !held[g.Lease.Unit] {
			t.Errorf("%s has ended, which nobody had", g.Lease.Unit.ID())
		}
	}

	for range 2 {
		for _, name := range names {
			for _, l := range s.Next(name, 1, ahead) {
				delete(held, l.Unit)
			}
		}
	}

	if len(held) > 0 {
		t.Errorf("%d units are not leased again", len(held))
	}
	s.Problem(ahead)
	if due, ok := s.NextEvent(); ok && due.Before(ahead) {
		t.Errorf("due at %v", due)
	}
}

// Of a thousand campaigns of 50 samples each worker makes one after the other, whole, and loads little.
func TestThousandSmallCampaigns(t *testing.T) {
	s := New(Options{})
	names := crowd(s, 20, "g", "h")
	for i := range 1000 {
		r := run(fmt.Sprintf("c%03d", i), 1, 0, 50)
		r.Generator = []string{"g", "h"}[i%2]
		s.Offer(r, start)
		s.SetTerms(r.Campaign, Terms{Remaining: 50}, start)
	}

	left, loads := 50_000, 0
	on := make(map[string]string)
	for turn := 0; left > 0; turn++ {
		now := at(float64(20 * turn))
		if p := s.Problem(now); p != nil {
			s.ApplyPlan(p.Solve(), now)
		}

		for _, name := range names {
			for _, l := range s.Next(name, 1, now) {
				if on[name] != l.Generator {
					on[name] = l.Generator
					loads++
				}
				s.Staged(l.Unit, name, int64(l.Unit.Count)*400, now)
				s.Done(l.Unit, now)
				s.SetTerms(l.Unit.Campaign, Terms{}, now)
				left -= l.Unit.Count
			}
		}

		if turn == 125 { // 50 turns are the least
			t.Fatalf("%d samples are left after 125 turns of 20 workers", left)
		}
	}

	if loads > 40 {
		t.Errorf("20 workers have loaded %d times", loads)
	}
}
