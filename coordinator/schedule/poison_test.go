package schedule

import (
	"testing"
	"time"
)

// Where nothing is left but samples at which the generator dies, all of them are given up, a few
// at a time: it may be the generator that is broken.
func TestTheLastSamplesAreGivenUp(t *testing.T) {
	s := New(Options{PoisonResetAfter: 10 * time.Minute})
	s.Join(maker("a", "H100", "g"), at(0))
	s.Offer(run("c", 1, 0, 8), at(0))

	given := 0
	for now := at(0); given < 8; now = now.Add(10 * time.Second) {
		if now.After(at(3600)) {
			t.Fatalf("%d of 8 samples are given up after an hour", given)
		}

		for _, l := range s.Next("a", 9, now) {
			if !s.IsPoison(l.Unit, "a") {
				s.Failed(l.Unit, "a", now)
				continue
			}
			given++
			s.Staged(l.Unit, "", 0, now)
			s.Done(l.Unit, now)
		}

		if given > maxPoison && now.Before(at(600)) {
			t.Fatalf("%d samples are given up after %v", given, now.Sub(at(0)))
		}
	}
}

// A sample that always fails, and that its campaign may not abandon, does not block the bisection of another failing
// unit.
func TestOneFailureHoldsUpNoOther(t *testing.T) {
	s := New(Options{})
	s.Join(maker("a", "H100", "g"), at(0))
	s.Offer(run("c", 1, 0, 2), at(0))
	s.Offer(run("d", 1, 0, 4), at(0))

	made := 0
	for now := at(0); made < 3; now = now.Add(time.Minute) {
		if now.After(at(3600)) {
			t.Fatalf("%d of 3 samples are made after an hour", made)
		}

		for _, l := range s.Next("a", 9, now) {
			if u := l.Unit; u.Campaign == "c" || u.First == 0 {
				s.Failed(u, "a", now)
			} else {
				s.Staged(u, "a", 1000, now)
				s.Done(u, now)
				made += u.Count
			}
		}
	}
}
