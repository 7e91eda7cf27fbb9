package verdicts

import (
	"strings"
	"testing"
)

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
		{"the factor's levels", 0.11, labelCounts{}, 10, true},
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

func TestAModelBelowTheLargestClassGetsTheWarningOfChance(t *testing.T) {
	const largest = ", and always predicting the most frequent class gives 80.0 %."
	for _, c := range []struct {
		name           string
		metric         string
		value, control float64
		want           string
	}{
		{"both below", "accuracy", 0.7, 0.68, "Both arms are near chance: the better one has 70.0 %" + largest},
		{"both below, and far apart", "accuracy", 0.7, 0.4, "Both arms are near chance"},
		{"percentages", "val_acc of the whole set", 70, 68, "the better one has 70" + largest},
		{"percentages near a guess", "acc of the whole set", 26, 25, "guessing among 4 classes gives 25.0 %"},
		{"the control below", "accuracy", 0.95, 0.7, "One arm is no better than chance: it has 70.0 %" + largest},
		{"the other arm below", "accuracy", 0.7, 0.95, "One arm is no better than chance"},
		{"both above", "accuracy", 0.95, 0.85, ""},
		{"a mean over classes", "balanced_accuracy of the whole set", 0.7, 0.68, ""},
	} {
		r := Result{Metric: c.metric, Accuracy: c.value, Control: c.control}

		got := r.chanceWarning(labelCounts{Classes: 4, Largest: 0.8}, 0)

		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
