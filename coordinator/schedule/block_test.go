package schedule

import (
	"testing"
	"time"
)

func scheduleWithBlocks(o Options, block, unitSize int, samples uint64) *Schedule {
	s := New(o)
	s.Join(maker("a", "H100", "g"), at(0))

	r := run("c", 1, 0, samples)
	r.Block = block
	r.UnitSize = unitSize
	s.Offer(r, at(0))
	return s
}

func TestUnitsEndWithBlocks(t *testing.T) {
	s := scheduleWithBlocks(Options{}, 16, 50, 100)

	wantIDs(t, s.Next("a", 3, at(0)), "c.1-t0-0-0-48", "c.1-t0-0-48-48", "c.1-t0-0-96-4")
}

func TestASlowWorkerStillGetsAWholeBlock(t *testing.T) {
	s := scheduleWithBlocks(Options{UnitTime: 3 * time.Second}, 16, 16, 1000)
	first := s.Next("a", 1, at(0))

	s.Staged(first[0].Unit, "a", 16_000, at(16))

	wantIDs(t, s.Next("a", 1, at(16)), "c.1-t0-0-16-16")
}

func TestARenewedLeaseOutlastsItsFirstDeadline(t *testing.T) {
	s := scheduleWithBlocks(Options{}, 16, 16, 16)
	s.Next("a", 1, at(0))

	for seconds := 20.0; seconds < 900; seconds += 20 {
		s.Renew("a", at(seconds))
		if expired := s.Expire(at(seconds)); len(expired) > 0 {
			t.Fatalf("the lease expires after %v s", seconds)
		}
	}

	if expired := s.Expire(at(1000)); len(expired) != 1 {
		t.Errorf("%d leases expire once the renewals have stopped, want 1", len(expired))
	}
}
