package leader

import (
	"testing"
	"time"
)

// A gate that hangs for minutes whatever it is asked holds up the other campaigns for a
// fifth of the time, also while the pauses are short; and it is tried for ever.
func TestBreakerSparesTheGates(t *testing.T) {
	for _, hangs := range []time.Duration{time.Millisecond, time.Second, time.Minute, 10 * time.Minute} {
		var b breaker
		p := Timeouts{}.OrDefault()
		now := time.Unix(0, 0)
		b.trip(now, &p)

		var busy time.Duration
		leased, tried := 0, 0
		for begin := now; now.Sub(begin) < 24*time.Hour; now = now.Add(time.Second) {
			if b.tryHalfOpen(now) {
				leased++
			}

			if b.startProbe(now) { // some worker always holds a unit
				tried++
				now, busy = now.Add(hangs), busy+hangs
				b.probeFailed(now, &p)
				if b.openUntil.IsZero() {
					b.trip(now, &p)
				}
			}
		}

		if share := busy.Hours() / 24; share > 0.21 || tried < 24 || leased < 10 {
			t.Errorf("a gate that hangs for %v was tried %d times, %.0f %% of the time; the campaign went on %d times", hangs, tried, 100*share, leased)
		}
	}
}
