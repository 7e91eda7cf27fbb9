package leader

import (
	"fmt"
	"testing"
	"time"

	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/loop"
)

// A worker that has left is removed from the waiting workers, although there is never anything to lease.
func TestWhoWaitsMayLeave(t *testing.T) {
	l, s, now := New(Options{}), state.New("cluster"), time.Unix(0, 0)
	for i := range 50 {
		id := fmt.Sprint(i)
		l.Join(s, id, loop.Worker{Name: "ann", Slots: 1}, now)
		if _, ok := l.RequestUnits(id, 1, now); !ok {
			t.Fatal("the session has ended")
		}
		l.Leave(s, id, now)
	}

	if n := len(l.idle); n > 3 {
		t.Errorf("%d sessions wait, and none is there", n)
	}
}

// A new worker gets no more while its first unit is judged, though it asks; then it does, also where
// nothing else has changed since all others were asked.
func TestWhoIsNewGoesOnOnceItIsJudged(t *testing.T) {
	l, s, now := New(Options{}), state.New("cluster"), time.Unix(0, 0)
	l.Join(s, "s", loop.Worker{Name: "ann", Slots: 1, Generators: []loop.Generator{{Name: "g", Version: "1"}}}, now)
	l.schedule.Offer(schedule.Run{Place: schedule.Place{Campaign: "c", Round: 1}, Count: 40, Generator: "g", UnitSize: 10}, now)
	first, _ := l.RequestUnits("s", 1, now)
	if len(first.Leases) != 1 {
		t.Fatalf("it begins with %v", first.Leases)
	}

	l.Dispatch(now)
	d := &Delivery{Delivery: loop.Delivery{Worker: "ann", Unit: first.Leases[0].Unit}, Session: "s"}
	l.Staged(s, d, now)
	if more, _ := l.RequestUnits("s", 1, now); len(more.Leases) > 0 {
		t.Errorf("%v is leased to one that nobody has judged", more.Leases)
	}
	l.Committed(s, d, loop.Standing{Fresh: 10}, now)
	if out := l.Dispatch(now); len(out) != 1 || len(out[0].Leases) != 1 {
		t.Errorf("once it is judged it gets %v", out)
	}
}

// A new worker requests its next unit while it delivers the last one. Without a limit, a worker that instantly
// produces blank images would get a dozen units before the first is checked.
func TestWhoIsNewHasFewUnits(t *testing.T) {
	l, s, now := New(Options{}), state.New("cluster"), time.Unix(0, 0)
	l.Join(s, "s", loop.Worker{Name: "ann", Slots: 1, Generators: []loop.Generator{{Name: "g", Version: "1"}}}, now)
	l.schedule.Offer(schedule.Run{Place: schedule.Place{Campaign: "c", Round: 1}, Count: 400, Generator: "g", UnitSize: 10}, now)
	l.Join(s, "t", loop.Worker{Name: "bob", Slots: 1}, now)
	leased := 0
	for range 10 {
		out, _ := l.RequestUnits("s", 1, now)
		leased += len(out.Leases)
	}

	if leased != 2 {
		t.Errorf("%d units are leased to one that nobody has judged, want one to make and one to come next", leased)
	}
}

// BenchmarkJoin connects a worker beside 10,000 others, whom it does not hold up.
func BenchmarkJoin(b *testing.B) {
	l, s, now := New(Options{}), state.New("cluster"), time.Unix(0, 0)
	join := func(i int) {
		l.Join(s, fmt.Sprint(i), loop.Worker{Name: fmt.Sprint("w", i%10_000), Slots: 2}, now)
	}
	for i := range 10_000 {
		join(i)
	}
	for i := 10_000; b.Loop(); i++ {
		join(i)
	}
}
