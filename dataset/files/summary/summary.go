package summary

import (
	"fmt"
	"slices"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// Summary is one model's aggregated results on one evaluation set.
type Summary struct {
	// Kind names the kind of file, as in "a confusion matrix".
	Kind string
	// Line is where the summary begins in a text, or 0.
	Line int
	// Part tells it from the other summaries of its file, if the line does not.
	Part string
	// Counts partition the set's examples.
	Counts []Count
	// ByClass has the metrics of each class, and Whole those of the whole set.
	ByClass map[string]Metrics
	Whole   Metrics
	Remarks

	// unusedCounts are those that the verdict's metric has replaced.
	unusedCounts []Count
}

// Metrics maps the names of a task's metrics to their values.
type Metrics map[string]float64

// Count is a number of examples with the same result. Label and Prediction are empty if they are unknown.
type Count struct {
	Label, Prediction string
	Correct           bool
	Examples          int64
}

// Remarks are sentences for the user. Notes say how a file was read, and warnings what may be wrong with that.
// Doubts are guesses that can change a figure, each with the setting that decides it. Figures with a doubt are unusable.
type Remarks struct{ Notes, Warnings, Doubts []string }

// Notef adds a note.
func (r *Remarks) Notef(format string, args ...any) {
	r.Notes = lists.AppendUnique(r.Notes, fmt.Sprintf(format, args...))
}

// Warnf adds a warning.
func (r *Remarks) Warnf(format string, args ...any) {
	r.Warnings = lists.AppendUnique(r.Warnings, fmt.Sprintf(format, args...))
}

// Doubtf adds a doubt.
func (r *Remarks) Doubtf(format string, args ...any) {
	r.Doubts = lists.AppendUnique(r.Doubts, fmt.Sprintf(format, args...))
}

// Add adds other remarks.
func (r *Remarks) Add(other Remarks) {
	r.Notes = append(r.Notes, other.Notes...)
	r.Warnings = append(r.Warnings, other.Warnings...)
	r.Doubts = append(r.Doubts, other.Doubts...)
}

func newSummary(kind string) *Summary {
	return &Summary{Kind: kind, ByClass: map[string]Metrics{}, Whole: Metrics{}}
}

// setClassMetric stores a class's value of a metric, unless it is undefined.
func (s *Summary) setClassMetric(class, metric string, value float64) {
	if !isDefined(value) {
		return
	}
	if s.ByClass[class] == nil {
		s.ByClass[class] = Metrics{}
	}
	s.ByClass[class][metric] = value
}

// noteSource says which column a metric comes from, unless that has the metric's name.
func (s *Summary) noteSource(metric, column string) {
	if keyOf(column) != keyOf(metric) {
		s.Notef("The metric %s is its column %s.", metric, column)
	}
}

// classValues returns a metric's values in the classes that have it.
func (s *Summary) classValues(metric string) (values []float64) {
	for _, metrics := range lists.SortedValues(s.ByClass) {
		if value, ok := metrics[metric]; ok {
			values = append(values, value)
		}
	}
	return values
}

// Examples returns the counts of the examples behind the figures, or nil if the file has none.
func (s *Summary) Examples() []Count { return slices.Concat(s.Counts, s.unusedCounts) }

// examples returns the number of counted examples, and of those that are correct.
func (s *Summary) examples() (total, correct int64) {
	for _, count := range s.Counts {
		total += count.Examples
		if count.Correct {
			correct += count.Examples
		}
	}
	return total, correct
}

// Classes lists the true classes that have results.
func (s *Summary) Classes() []string {
	classes := lists.Set(lists.SortedKeys(s.ByClass))
	for _, count := range s.Counts {
		classes[count.Label] = true
	}
	delete(classes, "")
	return lists.SortedKeys(classes)
}

// Description returns the kind and the size of the summary.
func (s *Summary) Description() string {
	var sizes []string
	if classes := len(s.Classes()); classes == 1 {
		sizes = append(sizes, "1 class")
	} else if classes > 1 {
		sizes = append(sizes, humanize.Thousands(classes)+" classes")
	}
	if total, _ := s.examples(); total > 0 {
		sizes = append(sizes, humanize.Count(total, "example"))
	}
	return s.Kind + humanize.Optional(" (%s)", humanize.List(sizes))
}
