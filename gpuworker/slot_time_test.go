package gpuworker

import (
	"testing"
	"testing/synctest"
	"time"

	"hone/loop"
)

func TestEverySecondOfASlotHasOneState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &Agent{o: AgentOptions{Slots: 2, MaxHeld: 64}, busy: map[loop.Unit]*job{}}
		spend := func(seconds time.Duration) {
			a.accountTime()
			synctest.Sleep(seconds * time.Second)
		}
		j := &job{phase: making, timer: new(unitTimer)}
		j.timer.isSuspended.Store(true)

		spend(1)
		a.busy[loop.Unit{}] = j
		spend(2)
		j.timer.isSuspended.Store(false)
		spend(10)
		a.accountTime()
		a.clock.encoding = 3
		a.uploading = 100
		spend(5)
		a.accountTime()

		want := loop.SlotTime{Generating: 12, Loading: 2, Work: 14, Encoding: 3, Uploads: 5}
		if a.clock.total != want {
			t.Errorf("got %+v, want %+v", a.clock.total, want)
		}
	})
}
