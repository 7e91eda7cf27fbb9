package pace

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTheEstimateLeavesOutTheTimeWithoutWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Meter
		end := m.Begin()
		time.Sleep(10 * time.Minute)
		m.Made("c")
		end()
		time.Sleep(time.Hour) // a training
		idle := m.Describe(30)

		m.Begin()
		time.Sleep(3 * time.Minute)

		const want = ", about 5.0 h of generation left; the generator's current call has run for 3 min"
		if got := m.Describe(30); got != want || idle != "" || m.Count("c") != 1 {
			t.Errorf("got %q, and %q without work", got, idle)
		}
	})
}
