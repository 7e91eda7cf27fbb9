package summary

import (
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

// This file decides whether the rows of a confusion matrix are the true classes, as in scikit-learn, or the predicted
// ones, as in Ultralytics. The accuracy is the same either way, but the weakest class is not.

// What the rows of a matrix may be. The user states it by renaming rowsName to one of the two.
const (
	labels      = "label"
	predictions = "prediction"
	rowsName    = "rows"
)

var axisWord = regexp.MustCompile(`\b(?:(` + predictedWords + `)|` + trueWords + `|labels?)\b`)

// axisOf returns what a heading names first, or "". A corner such as true\predicted names the rows first.
func axisOf(heading string) string {
	match := axisWord.FindStringSubmatch(strings.Join(wordsOf(heading), " "))
	switch {
	case match == nil:
		return ""
	case match[1] != "":
		return predictions
	}
	return labels
}

func opposite(axis string) string {
	if axis == labels {
		return predictions
	}
	return labels
}

// withTrueRows returns the matrix with a row for each true class, and says in the summary how it has decided that.
func (r *Reader) withTrueRows(m *matrix, s *Summary) *matrix {
	axis, reason := r.knownDirection(m)
	switch axis {
	case labels:
		s.Notef("Its rows are the true classes, %s.", reason)
	case predictions:
		s.Notef("Its rows are the predicted classes, %s.", reason)
		return m.transposed()
	default:
		s.Doubtf("The confusion matrix may be transposed, because no heading says what its rows are. Say that they are "+
			"the true classes, as in scikit-learn, with %s, or the predicted ones, as in Ultralytics, with %s.",
			r.RenameRemedy(rowsName, labels), r.RenameRemedy(rowsName, predictions))
	}
	return m
}

// knownDirection returns what the rows are, and the evidence for it. axis is "" if there is none.
func (r *Reader) knownDirection(m *matrix) (axis, reason string) {
	const byGroundTruth = "as the sizes of the classes in the ground truth show"
	rows := m.rowSums()
	columns := m.transposed().rowSums()
	rowsMatch := r.matchesSupports(rows)
	columnsMatch := r.matchesSupports(columns)

	switch {
	case axisOf(r.Rename[rowsName]) != "":
		return axisOf(r.Rename[rowsName]), "as you have stated"
	case rowsMatch && !columnsMatch:
		return labels, byGroundTruth
	case columnsMatch && !rowsMatch:
		return predictions, byGroundTruth
	case axisOf(m.heading) != "":
		return axisOf(m.heading), "as its heading says"
	case m.hasCounts() && areEqual(rows):
		return labels, "since all have the same number of examples"
	case slices.Equal(rows, columns):
		return labels, "or else each class has the same figures"
	}
	return "", ""
}

func areEqual(sums []float64) bool { return slices.Min(sums) == slices.Max(sums) }

// matchesSupports reports whether sums are the sizes of the ground truth's classes, in any order.
func (r *Reader) matchesSupports(sums []float64) bool {
	sizes := lists.Filter(wholeNumbers(sums), func(size int64) bool { return size > 0 })
	supports := lists.SortedValues(r.Supports)
	slices.Sort(sizes)
	slices.Sort(supports)
	return len(sizes) > 0 && slices.Equal(sizes, supports)
}
