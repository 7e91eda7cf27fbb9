package verdicts

import "testing"

func TestAFigureIsNearChanceIfItNeedsNoLearning(t *testing.T) {
	for _, c := range []struct {
		name   string
		figure float64
		labels labelCounts
		levels int
		want   bool
	}{
		{"a guess among three labels", 0.36, labelCounts{Classes: 3, Largest: 0.34}, 0, true},
		{"swapped classes", 0.1, labelCounts{Classes: 2, Largest: 0.5}, 0, true},
		{"a weak model", 0.45, labelCounts{Classes: 3, Largest: 0.34}, 0, false},
		{"five times chance", 0.05, labelCounts{Classes: 100, Largest: 0.01}, 0, false},
		{"the majority", 0.9, labelCounts{Classes: 2, Largest: 0.9}, 0, true},
		{"a percentage, and the factor's levels", 11, labelCounts{}, 10, true},
		{"a factor that is not predicted", 0.3, labelCounts{}, 2, false},
		{"unknown classes", 0.5, labelCounts{}, 0, false},
		{"nothing right", 0.002, labelCounts{}, 0, true},
	} {
		if reason := chanceReason(c.figure, max(0.1, c.figure), c.labels, c.levels); reason != "" {
			t.Errorf("%s, far from the other arm: got the reason %q", c.name, reason)
		}
		if reason := chanceReason(c.figure, 0, c.labels, c.levels); (reason != "") != c.want {
			t.Errorf("%s: got the reason %q", c.name, reason)
		}
	}
}
