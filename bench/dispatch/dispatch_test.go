package dispatch

import (
	"log/slog"
	"slices"
	"testing"
	"time"
)

func TestQuantiles(t *testing.T) {
	var taken []time.Duration
	for i := range 200 {
		taken = append(taken, time.Duration(200-i)*time.Millisecond)
	}

	var got []float64
	for _, m := range quantiles("x", taken) {
		got = append(got, m.Value)
	}

	if want := []float64{100, 198, 200}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if quantiles("x", nil) != nil {
		t.Error("quantiles of nothing")
	}
}

// A failover ends with acknowledgements over a new connection, not with the last ones of the killed leader. A unit that
// was made before the connection is not newly leased.
func TestFailoverTimes(t *testing.T) {
	at := func(ms int64) time.Time { return time.UnixMilli(ms) }
	a := &acknowledgements{units: map[string]bool{}, startedAt: map[string]time.Time{"stray": at(-60), "kept": at(10), "new": at(610)}}
	for _, e := range []struct {
		ms            int64
		message, unit string
	}{{20, "committed", "stray"}, {600, "connected", ""}, {620, "committed", "kept"}, {650, "connected", ""}, {680, "committed", "new"}} {
		if err := (ackLogHandler{a, e.unit}).Handle(t.Context(), slog.Record{Time: at(e.ms), Message: e.message}); err != nil {
			t.Fatal(err)
		}
	}

	if first, leased, err := a.await(t.Context()); err != nil || !first.Equal(at(620)) || !leased.Equal(at(680)) {
		t.Errorf("%d ms and %d ms, %v", first.UnixMilli(), leased.UnixMilli(), err)
	}
}
