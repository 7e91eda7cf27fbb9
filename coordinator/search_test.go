package coordinator_test

import (
	"fmt"
	"strings"
	"testing"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	"hone/tests/coordinatortest"
)

// C26: no version after the search has one of its samples, whatever is replaced, restarted or collected.
func TestSearchSamplesStayOutOfLaterVersions(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		expect := func(dataset string, version, want int) {
			t.Helper()
			if got := w.samplesOf(dataset, version); got != want {
				t.Fatalf("%s@%d has %d samples, want %d", dataset, version, got, want)
			}
		}
		w.setContent(func(loop.Name) string { return "" })
		w.Campaign(strings.TrimSpace(coordinatortest.FourRounds) + "\nsearch: {samples: 60, rounds: 2}\n")
		session := w.Join("ann")
		w.Work(session, "ann")
		for round := 1; round <= 2; round++ {
			expect("c", round, 30*round)
			w.Train(fmt.Sprint(round))
			w.Settle()
			w.Work(session, "ann")
		}
		expect("c", 3, 100)

		w.reject("r1-t0-i5-a0")
		w.Work(session, "ann")
		expect("c.revised", 1, -1)

		w.reject("r3-t0-i5-a0")
		w.Work(session, "ann")
		expect("c.revised", 1, 100)

		w.Restart()
		if _, err := w.Coord.Upkeep().CollectGarbage(t.Context(), api.Collect{}, func(int64, int64) {}); err != nil {
			t.Fatal(err)
		}
		w.Train("3")
		w.Settle()
		w.Work(w.Join("ann"), "ann")
		expect("c", 4, 200)

		w.Node.View(func(s *state.State) {
			for _, round := range s.Rounds("c") {
				if b := round.Decided.Budget; b.AfterSearch != (b.Number == 3) {
					t.Errorf("budget %+v", b)
				}
			}
		})
		if c := w.Show("c"); c.Rounds != 6 || c.Requested != 460 || c.Committed != 260 || c.SearchSamples != 60 {
			t.Errorf("%d rounds, %d samples in the search, counts %+v", c.Rounds, c.SearchSamples, c.Counts)
		}
	})
}
