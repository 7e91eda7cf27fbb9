package schedule

import (
	"fmt"
	"testing"
	"time"

	"hone/loop"
)

// hand is a worker in virtual time: it needs so long for a sample, and has one unit more than it is
// making.
type hand struct {
	name  string
	each  time.Duration
	units []loop.Unit
	free  time.Time // when it is done with the first
}

// play lets workers generate all samples of some campaigns, and returns each campaign's completion time. The first
// delivery of a sample counts.
func play(t *testing.T, s *Schedule, samples map[string]int, hands ...*hand) map[string]time.Duration {
	t.Helper()
	made, done := make(map[loop.Unit]bool), make(map[string]time.Duration)
	now := start
	ask := func() {
		for range hands {
			for _, h := range hands {
				if len(h.units) < 2 {
					for _, l := range s.Next(h.name, 1, now) {
						if h.units = append(h.units, l.Unit); len(h.units) == 1 {
							h.free = now.Add(h.each * time.Duration(l.Unit.Count))
						}
					}
				}
			}
		}
		s.MarkPolled()
	}

	for ask(); len(done) < len(samples); ask() {
		due, ok := s.NextEvent()
		var next *hand
		for _, h := range hands {
			if len(h.units) > 0 && (next == nil || h.free.Before(next.free)) {
				next = h
			}
		}

		if next == nil || ok && due.Before(next.free) {
			if !ok || due.Sub(start) > 24*time.Hour {
				t.Fatalf("nobody makes what is left: %v done of %v", done, samples)
			}
			now = due
			s.Expire(now)
			continue
		}

		now = next.free
		u := next.units[0]
		if next.units = next.units[1:]; len(next.units) > 0 {
			next.free = now.Add(next.each * time.Duration(next.units[0].Count))
		}

		s.Staged(u, next.name, (next.each * time.Duration(u.Count)).Milliseconds(), now)
		s.Settled(u, next.name, now)
		for i := range u.Count {
			one := u
			one.First, one.Count = u.First+uint64(i), 1
			if !made[one] {
				made[one] = true
				if samples[u.Campaign]--; samples[u.Campaign] == 0 {
					done[u.Campaign] = now.Sub(start)
				}
			}
		}
	}

	return done
}

func hands(s *Schedule, each ...time.Duration) (all []*hand) {
	for i, e := range each {
		h := &hand{name: fmt.Sprint("w", i), each: e}
		s.Join(maker(h.name, "cpu", "g"), start)
		all = append(all, h)
	}
	return all
}

// A worker that is a hundred times slower than the others delays no campaign.
func TestOneSlowWorker(t *testing.T) {
	const each = 100 * time.Millisecond
	took := func(speeds ...time.Duration) time.Duration {
		s := New(Options{})
		s.Offer(run("c", 1, 0, 600), start)
		return play(t, s, map[string]int{"c": 600}, hands(s, speeds...)...)["c"]
	}
	without, with := took(each, each, each), took(each, 100*each, each, each)
	if t.Logf("%v without, %v with", without, with); with > without*6/5 {
		t.Errorf("600 samples take %v with a slow worker, %v without", with, without)
	}
}

// The last samples of a campaign are shared out, so that all workers are done together.
func TestLastSamplesAreShared(t *testing.T) {
	s := New(Options{})
	s.rates.observe("cpu", "g", 1, 1000, 1)
	s.Offer(run("c", 1, 0, 50), start)
	if took := play(t, s, map[string]int{"c": 50}, hands(s, time.Second, time.Second, time.Second, time.Second, time.Second)...)["c"]; took > 13*time.Second {
		t.Errorf("five workers take %v for 50 samples of a second", took)
	}
}

// The worker that would finish last gets no work that others can finish earlier. But all feasible work is done, however
// slow the capable workers are.
func TestSlowWorkersAlone(t *testing.T) {
	for _, speeds := range [][]time.Duration{{10 * time.Minute}, {10 * time.Minute, 10 * time.Minute}, {time.Second, 10 * time.Minute}} {
		s := New(Options{})
		s.Offer(run("c", 1, 0, 6), start)
		took := play(t, s, map[string]int{"c": 6}, hands(s, speeds...)...)["c"]
		if t.Log(speeds, took); took > 61*time.Minute/time.Duration(len(speeds)) {
			t.Errorf("workers of %v take %v for six samples", speeds, took)
		}
	}
}

// A worker that asks shortly before the end of a unit gets its share of the remaining work, as if that unit were done.
func TestWhatIsNearlyMadeCountsLittle(t *testing.T) {
	s := New(Options{})
	s.rates.observe("cpu", "g", 1, 1000, 1)
	hands(s, time.Second, time.Second)
	s.Offer(run("c", 1, 0, 120), start)
	first := s.Next("w0", 1, start)[0].Unit
	s.Next("w1", 1, start)
	if l := s.Next("w0", 1, at(float64(first.Count)-2)); len(l) == 0 {
		t.Errorf("a worker that has made all but 2 of %d samples gets nothing of the others", first.Count)
	}
}

// While a campaign with a deadline ends, those who have its generator make small units of others: soon one
// of them can help with what is late.
func TestAWorkerIsFreeSoon(t *testing.T) {
	s := New(Options{})
	s.rates.observe("cpu", "g", 1, 1000, 1)
	hands(s, time.Second, time.Second)
	s.Offer(run("later", 1, 0, 10_000), start)
	if l := s.Next("w0", 1, start); l[0].Unit.Count != 50 {
		t.Fatalf("the first unit has %d samples", l[0].Unit.Count)
	}

	s.SetTerms("soon", Terms{Remaining: 1, Deadline: at(100)}, start)
	s.Offer(run("soon", 1, 0, 1), start)
	for turn, want := range []string{"soon", "later"} {
		l := s.Next("w1", 1, at(float64(turn)))
		if len(l) != 1 || l[0].Unit.Campaign != want || l[0].Unit.Count > 50/shrinkFactor {
			t.Errorf("then there is %v to make, want little of %s", l, want)
		}
	}
}

// A rejected sample is not left to the idle worker that it is kept from: a worker that has yet to load
// the generator gets it.
func TestRetryIsNotLeftToTheAvoidedWorker(t *testing.T) {
	s := New(Options{})
	s.Join(maker("first", "cpu", "g"), at(0))
	s.Offer(run("c", 1, 0, 10), at(0))
	u := s.Next("first", 1, at(0))[0].Unit
	s.Loaded("g", 2000)
	s.Staged(u, "first", 500, at(3))
	s.Join(maker("second", "cpu", "g"), at(4))
	s.Done(u, at(6))
	retry := run("c", 1, 3, 1)
	retry.Attempt, retry.Avoid = 1, "first"
	s.Offer(retry, at(6))
	wantIDs(t, s.Next("first", 1, at(6)))
	wantIDs(t, s.Next("second", 1, at(6)), "c.1-t0-1-3-1")
}
