package leader

import (
	"math"
	"testing"
	"time"
)

func TestThroughputCoversTheLastMinute(t *testing.T) {
	var measured throughput
	now := time.Unix(1_800_000_003, 0)
	for _, phase := range []struct {
		seconds, perSecond int
		want               float64
	}{{5, 40, 40}, {200, 40, 40}, {75, 8, 8}, {75, 0, 0}, {3600, 0, 0}, {75, 3, 3}} {
		for range phase.seconds {
			if now = now.Add(time.Second); phase.perSecond > 0 {
				measured.add(phase.perSecond, time.Second, now)
			}
		}
		if got := measured.perSecond(now); math.Abs(got-phase.want) > 0.02*phase.want {
			t.Errorf("after %d s at %d a second: %v", phase.seconds, phase.perSecond, got)
		}
	}
}
