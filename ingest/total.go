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
	class := d.out.Label
	if levelOf := labelLevel(b.space); levelOf != nil {
		class = levelOf(d.codes)
	}
	if class != "" && b.hasOnlyMetrics() {
		return aggregate.Class(class)
	}

	if b.comparesWholeSets() && !math.IsNaN(d.metrics[b.metricSet.indexOf[b.metricSet.criterion.Metric]]) {
		return aggregate.WholeSet
	}
	return ""
}

func (b *builder) comparesWholeSets() bool {
	return b.metricSet.criterion != nil && b.metricSet.criterion.WholeSet
}

// checkClassRows rejects a second row of a class, because such rows are probably examples that lack their names. If the
// task's metric exists only for whole sets, they are epochs, of which sealing keeps the last.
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
		if !isClassRow {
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
