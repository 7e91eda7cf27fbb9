package main

import (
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

// The silence that counts is the longest since the kill, whenever the last words of
// the dead leader were read.
func TestGap(t *testing.T) {
	start := time.Unix(0, 0)
	a := &acknowledgements{units: map[string]bool{}}
	for _, ms := range []int{-5000, -10, 20, 40, 1900, 1950, 2600} {
		a.at = append(a.at, start.Add(time.Duration(ms)*time.Millisecond))
	}
	if gap := a.gap(start); gap != 1900*time.Millisecond {
		t.Errorf("a gap of %v", gap)
	}
}
