package schedule

import "testing"

// A worker whose generator rests gives its units back untried. It is leased others instead, however few
// samples that campaign has left, and the campaign's again after a while.
func TestDeclinedUnitIsNotLeasedAgainAtOnce(t *testing.T) {
	s := New(Options{})
	s.Join(maker("w", "cpu", "g"), at(0))
	for i := range 3 {
		s.Offer(run("failing", 1, uint64(2*i), 1), at(0))
	}

	s.Failed(s.Next("w", 1, at(0))[0].Unit, "w", at(0))
	s.Returned(s.Next("w", 1, at(0))[0].Unit, "w", at(0))
	s.Offer(run("sound", 1, 0, 1), at(0))
	wantIDs(t, s.Next("w", 2, at(0)), "sound.1-t0-0-0-1")
	if got := s.Next("w", 1, at(2)); len(got) != 1 {
		t.Errorf("later it is leased %v", got)
	}
}
