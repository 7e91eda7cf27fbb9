package summary

import (
	"fmt"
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

// Margins are the sums of a matrix's rows and columns. Those of the true classes are the same for every model.
type Margins struct{ rows, columns []float64 }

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
func (r *Reader) withTrueRows(m *matrix, s *Summary) (*matrix, error) {
	margins := &Margins{rows: m.rowSums(), columns: m.transposed().rowSums()}
	axis, reason := r.knownDirection(m, margins)
	switch axis {
	case labels:
		s.Notef("Its rows are the true classes, %s.", reason)
		return m, nil
	case predictions:
		s.Notef("Its rows are the predicted classes, %s.", reason)
		return m.transposed(), nil
	}

	remedy := fmt.Sprintf("Say that the rows are the true classes with %s, or the predicted ones with %s",
		r.RenameRemedy(rowsName, labels), r.RenameRemedy(rowsName, predictions))
	if doubt := r.doubtOfDirection(m, margins); doubt != "" {
		return nil, fmt.Errorf("the confusion matrix may be transposed: %s. %s", doubt, remedy)
	}

	s.Margins = margins
	s.Warnf("The confusion matrix could be transposed, because no heading says what its rows are. "+
		"Hone takes them for the true classes, as scikit-learn writes them. %s.", remedy)
	return m, nil
}

// knownDirection returns what the rows are, and the evidence for it. axis is "" if there is none.
func (r *Reader) knownDirection(m *matrix, margins *Margins) (axis, reason string) {
	const byGroundTruth = "as the sizes of the classes in the ground truth show"
	rowsMatch := r.matchesSupports(margins.rows)
	columnsMatch := r.matchesSupports(margins.columns)

	switch {
	case axisOf(r.Rename[rowsName]) != "":
		return axisOf(r.Rename[rowsName]), "as you have stated"
	case rowsMatch && !columnsMatch:
		return labels, byGroundTruth
	case columnsMatch && !rowsMatch:
		return predictions, byGroundTruth
	case axisOf(m.heading) != "":
		return axisOf(m.heading), "as its heading says"
	case m.hasCounts() && areEqual(margins.rows):
		return labels, "since all have the same number of examples"
	}
	return "", ""
}

// doubtOfDirection returns a reason to think that the rows are not the true classes, or "".
func (r *Reader) doubtOfDirection(m *matrix, margins *Margins) string {
	onlyRowsChanged := r.Earlier != nil && slices.Equal(margins.columns, r.Earlier.columns) &&
		!slices.Equal(margins.rows, r.Earlier.rows)

	switch {
	case r.backgroundOf(m) >= 0:
		return "it has a detector's background class, and detectors differ in what the rows are"
	case !m.hasCounts() && areShares(margins.columns) && !areShares(margins.rows):
		return "its columns are normalised, and its rows are not"
	case onlyRowsChanged:
		return "its columns have the same sums as those of an earlier model, and its rows do not"
	case len(m.classes) > 2 && areEqual(margins.columns) && !areEqual(margins.rows): // two may be equal by chance
		return "its columns all have the same sum, and its rows do not"
	}
	return ""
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
