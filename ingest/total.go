package ingest

import (
	"math"
	"strings"

	"hone/loop/aggregate"
)

// This file handles totals: rows that have the metrics of a class or of a whole evaluation set, and name no example.

// hasOnlyMetrics reports whether the draft has a metric, and nothing that judges a single example.
func (b *builder) hasOnlyMetrics() bool {
	d := &b.draft
	return d.hasMetrics && !d.raw[correctIndex].Known && d.out.Prediction == ""
}

// nameOfTotal returns the reserved name of a draft that names no example, or "" if the draft is no total.
func (b *builder) nameOfTotal() string {
	d := &b.draft
	if name := b.nameOfClass(); name != "" && b.hasOnlyMetrics() {
		return name
	}

	if b.comparesWholeSets() && !math.IsNaN(d.metrics[b.metricSet.indexOf[b.metricSet.criterion.Metric]]) {
		return aggregate.WholeSet
	}
	return ""
}

// nameOfClass returns the reserved name of the total of the draft's class, or "" if the draft has no label.
func (b *builder) nameOfClass() string {
	class := b.draft.out.Label
	if levelOf := labelLevel(b.space); levelOf != nil {
		class = levelOf(b.draft.codes)
	}
	if class == "" {
		return ""
	}
	return aggregate.Class(class)
}

// rejectUndeclaredTotal records one error for a draft that describes no example, and has only numbers that the space
// does not declare. It reports whether the draft is such a one.
func (b *builder) rejectUndeclaredTotal() bool {
	d := &b.draft
	if len(d.figures) == 0 || d.hasMetrics {
		return false
	}
	if b.invalidateAndCanList() {
		name := d.figures[0].name
		b.addError(shortName(name), nil, "%s, and the row names no example. "+
			"For a learning curve, add the row's epoch. For a finished model's figure on a whole set, "+
			"declare it as a metric in the space, with verdict: {metric: NAME, whole_set: true}",
			b.unknownColumn(name, b.fieldNames()))
	}
	return true
}

func (b *builder) comparesWholeSets() bool {
	return b.metricSet.criterion != nil && b.metricSet.criterion.WholeSet
}

// checkClassRows rejects a second row of a class, because such rows are probably examples that lack their names. If the
// task's metric exists only for whole sets, they are repeated evaluations, of which sealing keeps the last.
func (b *builder) checkClassRows() {
	if b.metricSet.task == "" || b.comparesWholeSets() {
		return
	}

	type classRow struct {
		class string
		capture
	}
	seen := map[classRow]bool{}
	for i := range b.outcomes {
		class, isClassRow := strings.CutPrefix(b.outcomes[i].Example, aggregate.ClassPrefix)
		if !isClassRow || b.outcomes[i].Epoch != nil {
			continue
		}
		key := classRow{class, capture{b.outcomes[i].CapturedAt, b.outcomes[i].CapturedBy}}
		if seen[key] {
			b.reportErrorsAt(i)
			b.addError(exampleColumn, nil, "missing, and the class %s already has a row "+
				"(name each example, or post one row with all metrics of the class)", quote(class))
		}
		seen[key] = true
	}
}
