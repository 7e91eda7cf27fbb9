package main

import (
	"strings"
	"testing"
)

// An arm is compared with uniform sampling of the same seed, so what seeds share cancels.
func TestRealTablesArePairedBySeed(t *testing.T) {
	result := func(seed int, arm string, mean, worst float64) realResult {
		return realResult{Task: "digits", Seed: seed, Regime: "steer-30", Arm: arm, Mean: mean, Worst: worst}
	}
	var out strings.Builder
	writeReal(&out, []realResult{
		result(0, "uniform", 60, 10), result(1, "uniform", 80, 30),
		result(1, "hone", 85, 39), result(0, "hone", 65, 21),
		result(0, "uniform x3", 62, 10), result(1, "uniform x3", 82, 30),
		result(0, "scores", 59, 10), result(1, "scores", 79, 30),
	})
	// With one degree of freedom, t is 12.7.
	for _, want := range []string{
		"| steer-30 | 70.0 ± 127.1 | +2.0 ± 0.0 |  |  |  | +5.0 ± 0.0 | +3.0 ± 0.0 | +10.0 ± 12.7 |",
		"| digits | steer-30 | scores | -1.0 ± 0.0 | +0.0 ± 0.0 |",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no row %s in\n%s", want, &out)
		}
	}
}
