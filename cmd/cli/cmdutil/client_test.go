package cmdutil

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A person is told once an outage, and not of an election, why nothing happens.
func TestSayWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var said strings.Builder
		waiting := warnWaiting(&said)
		for _, pause := range []time.Duration{0, time.Second, time.Hour, 2 * time.Second, 2 * time.Second, 2 * time.Second, time.Hour, 4 * time.Second} {
			time.Sleep(pause)
			waiting(errors.New("nobody is there"))
		}
		if got := strings.Count(said.String(), "still waiting for a response: nobody is there\n"); got != 2 {
			t.Errorf("said %d times, want once in each of two outages: %s", got, said.String())
		}
	})
}
