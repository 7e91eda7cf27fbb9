package measure

import "testing"

func TestFigure(t *testing.T) {
	for x, want := range map[float64]string{0: "0", 18000: "18000", 2.847: "2.85", .7893: "0.789", 123.4: "123", .00213: "0.0021", -.47: "-0.470"} {
		if got := Figure(x); got != want {
			t.Errorf("figure(%v) = %q, want %q", x, got, want)
		}
	}
}

// A command that is written down has no path of the machine that it ran on.
func TestCommandLine(t *testing.T) {
	if got := CommandLine([]string{"decision", "--adult", "/data/adult-train.csv", "--to", "bench/RESULTS.md"}); got != "decision --adult adult-train.csv --to bench/RESULTS.md" {
		t.Error(got)
	}
}

func TestInterval(t *testing.T) {
	// The t quantile of 2 degrees of freedom is 4.30265, the standard error .57735.
	mean, lower, upper := Interval([]float64{2, 3, 4})
	if !near(mean, 3) || !near(lower, .515865) || !near(upper, 5.484135) {
		t.Errorf("interval %v, %v to %v", mean, lower, upper)
	}
	if m := (Measure{Value: 1}).Within(interval1([]float64{1})); m.Lower != nil {
		t.Error("one value has an interval")
	}
}

func interval1(values []float64) (lower, upper float64) {
	_, lower, upper = Interval(values)
	return lower, upper
}

func near(got, want float64) bool { return got > want-1e-5 && got < want+1e-5 }
