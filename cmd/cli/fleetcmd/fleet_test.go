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

func TestAnAutoscalerGetsOneURLWithAScheme(t *testing.T) {
	for servers, want := range map[string]string{
		"127.0.0.1:7777":             "http://127.0.0.1:7777",
		"one:7777, two:7777":         "http://one:7777",
		"https://ann:secret@one,two": "https://ann:secret@one",
	} {
		if got := firstURL(servers); got != want {
			t.Errorf("%s: got %s, want %s", servers, got, want)
		}
	}
}
