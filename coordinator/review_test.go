package coordinator_test

import (
	"testing"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/coordinatortest"
	"hone/coordinator/state"
	"hone/loop"
)

// C32, C18: a campaign keeps rejected samples up to its limit, whatever the gates write. Garbage collection deletes
// the other packs, and no row has the address of a deleted one.
func TestKeptRejectionsSurviveCollectionC32(t *testing.T) {
	inWorld(t, coordinator.Options{MergeParts: 1 << 20}, func(t *testing.T, w *world) {
		w.Gates.Set(func(g *coordinatortest.Gates) {
			g.KeepAll = true
			g.Reject = func(_ *loop.Delivery, n loop.Name) (gate, reason string) {
				if n.Attempt == 0 && n.Index%10 < 4 {
					return "blank", "one colour"
				}
				return "", ""
			}
		})
		w.Campaign("name: c\nsamples: 800\nrounds: 1\ngates: [blank]\n")
		w.Work(w.Join("ann"), "ann")
		w.Restart()
		collected, err := w.Coord.Collect(t.Context(), api.Collect{}, func(int64, int64) {})
		if err != nil {
			t.Fatal(err)
		}
		kept := 0
		for _, part := range w.Lake.Verdicts {
			for _, row := range part {
				if row.Address.Key == "" {
					continue
				}
				kept++
				if _, err := w.Lake.ReadRange(t.Context(), row.Address.Key, row.Address.Offset, row.Address.Length); err != nil {
					t.Errorf("%s: %v", row.Name.Key(), err)
				}
			}
		}
		if packs := collected.Kinds[len(collected.Kinds)-1]; kept > state.MaxKeptSamples || kept < state.MaxKeptSamples-4 || packs.Objects == 0 {
			t.Errorf("%d of 320 rejected samples are kept; collected %+v", kept, packs)
		}
	})
}
