package leader

import (
	"fmt"
	"testing"
	"time"

	"hone/coordinator/health"
	"hone/coordinator/state"
	"hone/loop"
)

// One fault of a GPU counts once against its worker, however many MIG instances repeat it.
func TestFaultOfInstancesCountsOnce(t *testing.T) {
	const most = 100
	faultsUntilSuspect := func(instances int) int {
		l, s, now := New(Options{}), state.New("cluster"), time.Unix(0, 0)
		l.Join(s, "s", loop.Worker{Name: "ann", Slots: 7, Generators: []loop.Generator{{Name: "g", Version: "1"}}}, now)
		for range 50 {
			l.health.Observe(health.Work{Worker: "ben", Generator: "g", Samples: 10}, now)
		}

		for fault := range most { // the first was there before the worker started
			cards := make([]loop.Card, instances)
			for i := range cards {
				cards[i] = loop.Card{ID: fmt.Sprint("MIG-", i), Fault: fmt.Sprint("Xid 94, ", fault, "h")}
			}
			if l.RecordGPUs(s, "s", cards, now); l.health.WorseThanPeers("ann", "g") {
				return fault
			}
		}
		return most
	}
	if one, seven := faultsUntilSuspect(1), faultsUntilSuspect(7); one == most || one != seven {
		t.Errorf("suspect after %d faults of a whole GPU, and after %d of one with seven instances", one, seven)
	}
}
