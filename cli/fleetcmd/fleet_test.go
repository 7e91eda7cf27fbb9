package fleetcmd

import (
	"strings"
	"testing"

	"hone/coordinator/fleet"
)

func TestBars(t *testing.T) {
	p := fleet.PoolResult{Count: 4, Generating: []float64{4, 4, 2, 0.01}}
	if got := sparkline(&p, 15, 1); got != strings.Repeat("█", 30)+strings.Repeat("▄", 15)+strings.Repeat("▁", 15) {
		t.Errorf("%q", got)
	}
}
