package space

import (
	"slices"

	"hone/internal/lists"
)

// A factor or derived label is the samples' class if quota_by names it, or if it is named label or class.

// ClassUse is a purpose for which the class is needed. It matters only if a space has several candidates: stored
// exports, thresholds and rounds depend on the order in which each purpose tries them.
type ClassUse int

// The purposes.
const (
	ClassForTraining   ClassUse = iota // exports, and the captions of samples
	ClassForResults                    // a model's results by class
	ClassForStatistics                 // gates, and the rates of samples
)

// ClassFactor returns the name of the class: the first candidate that fits, or "". quotaBy may be empty.
func ClassFactor(use ClassUse, quotaBy string, fits func(name string) bool) string {
	candidates := [...][]string{
		ClassForTraining:   {quotaBy, "label", "class"},
		ClassForResults:    {"label", quotaBy, "class"},
		ClassForStatistics: {quotaBy, "class", "label"},
	}
	name, _ := lists.First(candidates[use], func(name string) bool { return name != "" && fits(name) })
	return name
}

// MayBeClass reports whether a name is among the candidates of [ClassFactor].
func MayBeClass(name, quotaBy string) bool {
	return ClassFactor(ClassForTraining, quotaBy, func(candidate string) bool { return candidate == name }) != ""
}

// TrainingClass returns the factor or derived label of a space that is the class in training data, or "".
func TrainingClass(s *Space, quotaBy string) string {
	return ClassFactor(ClassForTraining, quotaBy, func(name string) bool {
		return s.Factor(name) >= 0 || slices.ContainsFunc(s.Derived, func(d Derived) bool { return d.Name == name })
	})
}
