package schedule

import (
	"fmt"
	"math"
	"testing"
	"time"

	"hone/loop"
)

// veterans are workers of one type that say how many milliseconds a sample took them.
func veterans(s *Schedule, each ...int64) (names []string) {
	for i, millis := range each {
		w := maker(fmt.Sprint("w", i), "H100", "g")
		w.Paces = loop.Paces{{Generator: "g", Samples: 100, Millis: 100 * millis, Loading: 90_000}}
		s.Join(w, start)
		names = append(names, w.Name)
	}
	return names
}

// makeUnits has a worker make so many units, each sample in so many milliseconds.
func makeUnits(t *testing.T, s *Schedule, name string, units int, each int64, now time.Time) {
	t.Helper()
	for range units {
		leases := s.Next(name, 1, now)
		if len(leases) == 0 {
			t.Fatalf("%s gets nothing", name)
		}
		u := leases[0].Unit
		s.Staged(u, name, each*int64(u.Count), now)
		s.Done(u, now)
	}
}

// A new leader knows from the workers how fast they are: it cuts their first units by it.
func TestWorkersRemember(t *testing.T) {
	s := New(Options{})
	names := veterans(s, 1000, 1100, 900, 11_000)
	s.Offer(run("c", 1, 0, 100_000), start)

	for i, most := range []int{50, 50, 50, 5} { // a minute's worth
		leases := s.Next(names[i], 1, start)
		if len(leases) != 1 || leases[0].Unit.Count > most || leases[0].Unit.Count < most*9/10 {
			t.Errorf("%s is leased %+v, want about %d samples", names[i], leases, most)
		}
	}
	if s.rates.loadMillis("g") != 90_000 {
		t.Errorf("g loads in %v ms", s.rates.loadMillis("g"))
	}
}

// Workers' estimates that are wrong by a factor of ten are corrected after a few units, whether one worker is wrong or
// all.
func TestWrongMemories(t *testing.T) {
	for name, said := range map[string][]int64{
		"all too slow": {10_000, 10_000, 10_000}, "all too fast": {100, 100, 100}, "one too slow": {10_000, 1000, 1000}, "one too fast": {100, 1000, 1000},
	} {
		s := New(Options{})
		names := veterans(s, said...)
		s.Offer(run("c", 1, 0, 100_000), start)
		for _, w := range names {
			makeUnits(t, s, w, 3, 1000, start)
		}

		for _, w := range names {
			if each, ok := s.perSample(s.workers[w], "g"); !ok || math.Abs(math.Log(each/1000)) > math.Log(1.5) {
				t.Errorf("%s: %s is taken to need %.0f ms, want about 1000", name, w, each)
			}
		}
	}
}

// Impossible estimates change nothing, nor do estimates for a generator that the worker lacks.
func TestSenselessMemories(t *testing.T) {
	s := New(Options{})
	w := maker("w", "H100", "g")
	w.Paces = loop.Paces{{Generator: "g"}, {Generator: "g", Samples: 1, Millis: -5}, {Generator: "gone", Samples: 1, Millis: 5}}
	s.Join(w, start)
	if len(s.rates.byKey) > 0 {
		t.Errorf("learned %v", s.rates.byKey)
	}
}
