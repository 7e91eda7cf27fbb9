package coordinator_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"hone/coordinator"
	"hone/tests/coordinatortest"
)

// A rank of a launch that died does not count for the next launch of the same name.
func TestRanksOfAnEarlierLaunch(t *testing.T) {
	inWorld(t, coordinator.Options{Outcomes: &outcomes{}}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		finish := func(version string, rank, ranks, started, finished int) (sealed bool) {
			times := ""
			if started > 0 {
				times = fmt.Sprintf(`,"started_ms":%d,"finished_ms":%d`, started, finished)
			}
			got := w.Request("POST", "/v1/models/net/"+version+"/seal", fmt.Sprintf(`{"rows":5,"rank":%d,"ranks":%d%s}`, rank, ranks, times))
			if got.Code != 200 {
				t.Errorf("%d %s", got.Code, got.Body)
			}
			return strings.Contains(got.Body.String(), `"sealed":true`)
		}
		type rank struct{ number, started, finished int }
		for version, ranks := range map[string][]rank{ // the last one seals
			"once":        {{1, 100, 200}, {0, 150, 900}},
			"twice":       {{1, 100, 200}, {0, 300, 400}, {1, 310, 500}},
			"thrice":      {{0, 100, 200}, {1, 300, 400}, {0, 500, 600}, {0, 500, 600}, {1, 500, 550}},
			"times-first": {{0, 100, 200}, {1, 0, 0}},
			"times-last":  {{0, 0, 0}, {1, 100, 200}},
		} {
			w.Post("net", version, "all", 10)
			for i, r := range ranks {
				if sealed := finish(version, r.number, 2, r.started, r.finished); sealed != (i == len(ranks)-1) {
					t.Errorf("%s: sealed is %v after request %d", version, sealed, i)
				}
			}
		}

		// Ranks that finish at once begin one launch between them.
		const many = 16
		w.Post("net", "many", "all", 5*many)
		finish("many", 0, many, 100, 200)
		var all sync.WaitGroup
		for r := 1; r < many; r++ {
			all.Go(func() {
				if finish("many", r, many, 300, 400+r) {
					t.Error("sealed with rank 0 of the earlier launch")
				}
			})
		}
		all.Wait()
		if !finish("many", 0, many, 300, 500) {
			t.Error("all ranks have finished, and it is not sealed")
		}
	})
}
