package summary

import (
	"fmt"
	"regexp"
	"slices"

	"hone/internal/lists"
	"hone/loop/statistics"
)

// This file reads a trainer's log, such as Lightning's metrics.csv. A log has rows for training steps between those for
// evaluations, and many columns that are no metrics of the space.

// validationMark matches how trainers mark the metrics that are not those of the training data.
var validationMark = regexp.MustCompile(`(?i)^(val|valid|validation|eval|test)[_/.]|[_/.](val|valid|validation|eval|test)$`)

// ReadLog reads the last evaluation of a log: the last row that has the verdict's metric, for the whole set or by
// class. It returns nil if the log has neither. The table must be rectangular, and an empty cell has no value.
func (r *Reader) ReadLog(t Table) (*Summary, error) {
	metric := r.mainMetric()
	if metric == "" || len(t) < 2 {
		return nil, nil
	}
	header := t[0]
	all := r.findSeries(t)
	column := r.column(header, metric)

	// The columns that mark an evaluation.
	var marks []int
	if named := r.namedSeries(all, metric); column < 0 && named != nil {
		marks = named.columns
	} else if column >= 0 && (r.WholeSet || named != nil) {
		marks = []int{column}
	} else {
		return nil, nil
	}
	if err := r.checkUnambiguous(header, column, metric); err != nil {
		return nil, err
	}

	evaluations := lists.Filter(t[1:], func(row []string) bool {
		return slices.ContainsFunc(marks, func(mark int) bool { return row[mark] != "" })
	})
	hasSteps := r.column(header, StepHeadings...) >= 0 || slices.Contains(StepHeadings, r.Rename[rowsName])
	if len(evaluations) > 1 && !hasSteps && (!r.WholeSet || column < 0) {
		return nil, nil // the rows may be examples, or those of a matrix
	}

	s := newSummary("a log, whose last evaluation counts")
	if len(t) == 2 {
		s.Kind = "the metrics of one evaluation"
	}
	evaluations, err := r.rowsOfSet(header, evaluations, s)
	if err != nil {
		return nil, err
	}
	if evaluations != nil {
		r.readEvaluation(header, evaluations[len(evaluations)-1], all, s)
	}
	if _, hasWhole := s.Whole[metric]; !hasWhole && (column >= 0 || s.classValues(metric) == nil) {
		return nil, fmt.Errorf("the last evaluation has no finite %s: training may have diverged, or never evaluated", metric)
	}

	if !hasSteps && r.mayBeClasses(evaluations) {
		s.Doubtf("No column numbers epochs or steps. If the rows are classes, name their column with %s. "+
			"If the last row counts, set %s.", r.RenameRemedy("COLUMN", "label"), r.RenameRemedy(rowsName, "epoch"))
	}
	if len(s.ByClass) == 0 && len(all) > 0 {
		s.Notef("It also has figures by class. To use them as the metric, set %s.", r.RenameRemedy(all[0].name, metric))
	}
	return r.finish(s), nil
}

// ReadScalars reads the last value of each scalar that a tracker has logged. It returns a summary or an error.
func (r *Reader) ReadScalars(tracker string, names, values []string) (*Summary, error) {
	kind := "a log of " + tracker
	s, err := r.ReadLog(Table{names, values})
	switch {
	case err != nil:
		return nil, err
	case s != nil:
		s.Kind = kind + ", whose last values count"
		return s, nil
	case r.column(names, r.mainMetric()) >= 0:
		return nil, fmt.Errorf("it has one %s for the whole set: give the space's task "+
			"verdict: {metric: %[1]s, whole_set: true}", r.mainMetric())
	}
	return nil, r.noMetricError(kind, names)
}

// HasMetric reports whether some scalars have the verdict's metric, for the whole set or by class.
func (r *Reader) HasMetric(names, values []string) bool {
	metric := r.mainMetric()
	return r.column(names, metric) >= 0 || r.namedSeries(r.findSeries(Table{names, values}), metric) != nil
}

// mayBeClasses reports whether there is a row for each class, perhaps with a total, or the rows have different names.
func (r *Reader) mayBeClasses(rows Table) bool {
	isNames := func(column []string) bool {
		_, isRepeated := firstRepeated(column)
		return !isRepeated && !slices.ContainsFunc(column, isNumber)
	}
	surplus := len(rows) - r.Classes.Len()
	return len(rows) > 1 && (surplus == 0 || surplus == 1 || slices.ContainsFunc(rows.transposed(), isNames))
}

// checkUnambiguous rejects a log in which another column may be meant by the metric.
func (r *Reader) checkUnambiguous(header []string, column int, metric string) error {
	renamed := r.renamedColumns(header, metric)
	if len(renamed) > 1 {
		return fmt.Errorf("both %q and %q are renamed to %q", header[renamed[0]], header[renamed[1]], metric)
	}
	if column < 0 || renamed != nil {
		return nil
	}

	for _, other := range header {
		isRenamed := r.Rename[other] != ""
		if other != header[column] && !isRenamed && validationMark.ReplaceAllString(other, "") == header[column] {
			return fmt.Errorf("it has both %s and %s: say which one counts, as with %s",
				header[column], other, r.RenameRemedy(other, header[column]))
		}
	}
	return nil
}

// readEvaluation adds the metrics of a log's row to a summary.
func (r *Reader) readEvaluation(header, row []string, all []series, s *Summary) {
	for _, metric := range r.Metrics {
		byClass := r.namedSeries(all, metric)
		if column := r.column(header, metric); column >= 0 && statistics.Finite(numberOf(row[column])) {
			s.Whole[metric] = numberOf(row[column])
			s.noteSource(metric, header[column])
			if byClass == nil {
				byClass = seriesWithMean(all, row, s.Whole[metric])
			}
		}
		if byClass == nil {
			continue
		}

		s.Notef("The metric %s of each class is its %s.", metric, byClass.name)
		meanings := r.ResolveClasses(byClass.classes, Votes{}, &s.Remarks)
		for i, value := range byClass.values(row) {
			s.setClassMetric(meanings[byClass.classes[i]], metric, value)
		}
	}
}
