package httpapi_test

import (
	"math"
	"testing"

	"hone/coordinator"
	"hone/coordinator/state"
	"hone/tests/coordinatortest"
)

// Coverage counts each pending index once, also beyond those that are reserved. Fewer indices stand for the same total.
func TestUncommittedIndicesAddUpToThePendingSamples(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", "/v1/campaigns", "{name: c, space: lab, generator: shapes, unit_size: 10, make: [{where: {light: low}, count: 30000}, {count: 7}]}")
		session := w.Join("ann")
		w.Accepted(session, "ann", w.Next(session, 1)[0])
		w.Settle()
		pending := 30_007 - w.Show("c").Committed
		w.Coord.Node().View(func(s *state.State) {
			for limit, most := range map[uint64]int{100: 102, 50_000: int(pending)} {
				all, sum := s.Uncommitted("c", limit), 0.0
				for _, u := range all {
					if sum += u.Weight; u.Abandoned || u.Name.Index >= 30_000 || s.Classify("c", u.Name) == state.JudgedDuplicate {
						t.Errorf("%+v is not pending", u)
					}
				}
				if pending == 30_007 || len(all) > most || math.Abs(sum-float64(pending)) > 1e-6 {
					t.Errorf("with the limit %d, %d indices stand for %g of %d samples", limit, len(all), sum, pending)
				}
			}
		})
	})
}
