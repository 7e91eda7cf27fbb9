package console

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTheEstimateLeavesOutTheTimeWithoutWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pace
		end := p.Begin()
		time.Sleep(10 * time.Minute)
		p.Made("c")
		end()
		time.Sleep(time.Hour) // a training
		idle := p.Describe(30)

		p.Begin()
		time.Sleep(3 * time.Minute)

		const want = ", about 5.0 h of generation left; the generator's current call has run for 3 min"
		if got := p.Describe(30); got != want || idle != "" || p.Count("c") != 1 {
			t.Errorf("got %q, and %q without work", got, idle)
		}
	})
}
