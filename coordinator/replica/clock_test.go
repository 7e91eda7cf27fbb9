package replica

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hone/loop"
	"hone/tests/long"
)

// C24: a leader whose clock differs from the log's by more than five minutes proposes nothing until an operator
// confirms it. A leader that restarts after a night's downtime does propose.
func TestClock(t *testing.T) {
	long.Large(t)
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		var offset atomic.Int64 // what the operator's clock is ahead of the true one
		options := Options{Dir: dir, Hooks: Hooks{Now: func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }}}
		set := func(d time.Duration) { offset.Store(int64(d)) }
		next := 0
		proposes := func(n *running, step string) {
			t.Helper()
			next++
			if _, err := n.Propose(t.Context(), policy(next)); err != nil {
				t.Errorf("%s: %v", step, err)
			}
		}
		refuses := func(n *running, step string, words ...string) {
			t.Helper()
			before := n.digest()
			_, err := n.Propose(t.Context(), policy(1000))
			if refusal, ok := errors.AsType[*loop.Error](err); !ok || !errors.Is(err, loop.ErrUnavailable) || !strings.Contains(refusal.Remedy, "hone cluster confirm-clock") {
				t.Fatalf("%s: %v", step, err)
			}

			for _, word := range words {
				if !strings.Contains(err.Error(), word) {
					t.Errorf("%s: %q does not say %q", step, err, word)
				}
			}
			if n.digest() != before {
				t.Errorf("%s: a refused proposal came into the log", step)
			}
		}

		n := runWith(t, options).leading()
		proposes(n, "the first entry")
		pause(8 * time.Hour)
		proposes(n, "after a night of doing nothing")
		set(4 * time.Minute)
		proposes(n, "4 minutes ahead")
		set(-time.Minute)
		proposes(n, "5 minutes back")
		time.Sleep(time.Minute) // the bubble began at midnight of 2000-01-01
		set(time.Hour)
		refuses(n, "an hour ahead", "2000-01-01T09:01:00Z", "2000-01-01T08:00:00Z")
		set(-time.Hour)
		refuses(n, "an hour behind", "2000-01-01T07:01:00Z", "2000-01-01T08:00:00Z")
		set(0)
		proposes(n, "set right")
		set(-time.Hour)
		n.ConfirmClock()
		proposes(n, "an hour behind, but confirmed")
		pause(time.Hour)
		proposes(n, "an hour later")
		set(0)
		refuses(n, "an hour ahead of what was confirmed")
		n.ConfirmClock()
		proposes(n, "the true time, confirmed")
		n.stop()

		pause(8 * time.Hour)
		n = runWith(t, options).leading()
		proposes(n, "after a night of not running")
		set(time.Hour)
		refuses(n, "an hour ahead, since it runs")
		n.stop()

		set(-10 * time.Minute)
		n = runWith(t, options).leading()
		refuses(n, "behind what it has written itself")
		set(0)
		proposes(n, "set right")
		if err := n.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		n.stop()

		set(-10 * time.Minute)
		n = runWith(t, options).leading()
		refuses(n, "behind the snapshot that it has written")
		n.stop()
		set(24 * time.Hour)
		n = runWith(t, options).leading()
		proposes(n, "after a day of not running, from a snapshot")
		n.stop()
	})
}

// A laptop that slept all night is no clock that was set (C24): the monotonic clock
// stood still meanwhile. What it slept counts once.
func TestClockOfMachineThatSlept(t *testing.T) {
	if _, err := sinceBoot(); err != nil {
		t.Skip("this system does not say when it booted, and so refuses nothing that is ahead")
	}

	now := time.Now()
	c := newClock(func() time.Time { return now })
	c.observe(now.UnixMicro(), true)
	now = now.Add(8 * time.Hour)
	c.uptime -= 8 * time.Hour

	for range 2 {
		if _, err := c.read(); err != nil {
			t.Error(err)
		}
	}
	now = now.Add(8 * time.Hour)
	if _, err := c.read(); err == nil {
		t.Error("the machine has slept for 8 hours, and its clock has gone on by 16")
	}
}

func TestATrustedClockMayStepC24(t *testing.T) {
	now := time.Now()
	c := newClock(func() time.Time { return now })
	c.observe(now.AddDate(1, 0, 0).UnixMicro(), false)
	if _, err := c.read(); err == nil {
		t.Fatal("a clock that is a year behind the log is accepted")
	}

	c.isTrusted = true
	if _, err := c.read(); err != nil {
		t.Error(err)
	}
}
