package lists

import (
	"sync/atomic"
	"testing"
)

func TestParallelForRunsEachPartOnceWithinItsLimit(t *testing.T) {
	for _, parts := range []int{0, 1, 3, 100} {
		done := make([]atomic.Int32, parts)
		var running, most atomic.Int32
		ParallelFor(4)(parts, func(part int) {
			if n := running.Add(1); n > most.Load() {
				most.Store(n)
			}
			done[part].Add(1)
			running.Add(-1)
		})

		for part := range done {
			if n := done[part].Load(); n != 1 {
				t.Errorf("part %d of %d was done %d times", part, parts, n)
			}
		}
		if most.Load() > 4 {
			t.Errorf("%d parts ran at once, where 4 may", most.Load())
		}
	}
}
