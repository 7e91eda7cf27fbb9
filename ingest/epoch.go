package ingest

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"

	"hone/loop"
	"hone/loop/aggregate"
	"hone/loop/space"
)

// This file handles rows with an epoch. Such a row is either the outcome of an example, or has figures: numbers of any
// name for a whole set or a class, as in {"epoch": 3, "accuracy": 0.8}.

const (
	epochColumn = "epoch"
	// maxFigures limits the figures of a row.
	maxFigures = 256
)

var (
	epochIndex   = columnIndex(loop.EpochColumns, epochColumn)
	exampleIndex = columnIndex(loop.OutcomeColumns, exampleColumn)
)

// figure is a number whose name is no row field, factor or metric.
type figure struct {
	name      string
	value     float64
	isMissing bool
}

// takesEpochs reports whether rows may have an epoch. A space may use that name for a column of its own.
func (b *builder) takesEpochs() bool {
	_, isField := b.fields[epochColumn]
	return isField
}

// hasFigureColumns reports whether a table with these columns has the figures of epochs.
func (b *builder) hasFigureColumns(names []string) bool {
	namesExamples := slices.Contains(names, exampleColumn) || slices.Contains(names, sampleColumn)
	return b.takesEpochs() && slices.Contains(names, epochColumn) && !namesExamples
}

// addFigure keeps a number of an unknown name until the row's end, which shows whether it is a figure or a mistake.
func (b *builder) addFigure(f figure) {
	if len(b.draft.figures) == maxFigures {
		b.addUnknownColumn(f.name)
		return
	}
	b.draft.figures = append(b.draft.figures, f)
}

// addUnknownColumn records that the draft has a column of an unknown name.
func (b *builder) addUnknownColumn(name string) {
	if b.invalidateAndCanList() { // the message is built only if it will be listed
		b.addError(shortName(name), nil, "%s", b.unknownColumn(name, b.fieldNames()))
	}
}

// describesNoExample reports whether the draft neither names nor judges an example.
func (b *builder) describesNoExample() bool {
	d := &b.draft
	example := d.raw[exampleIndex].Text
	isNamed := d.raw[sampleIndex].Known || (example != "" && !aggregate.IsTotal(example))
	return !isNamed && !d.raw[correctIndex].Known && d.out.Prediction == ""
}

// endFigures validates a draft that has an epoch and no example and, if it is valid, keeps it.
func (b *builder) endFigures() {
	d := &b.draft
	out := &d.out
	out.Example = cmp.Or(out.Example, b.nameOfClass(), aggregate.WholeSet)
	out.Group = out.Example
	out.Unjudged = true
	b.checkTexts()
	b.setCapture()

	for f, code := range d.codes {
		isGiven := code != space.Unknown || !math.IsNaN(d.values[f]) || d.newValues[b.factorNames[f]] != ""
		if isGiven && b.factorNames[f] != labelColumn {
			b.addError(b.factorNames[f], nil,
				"a figure is for a whole set or a label (name the slice as an eval_set, or post its examples)")
		}
	}

	b.copyNumber(epochIndex)
	if d.invalid {
		return
	}
	out.Epoch.Figures = b.encodeFigures()
	b.uncharged += int64(len(out.Epoch.Figures))
	b.appendRow()
}

// encodeFigures returns all numbers of the draft as a JSON object. Those that are not finite are strings.
func (b *builder) encodeFigures() string {
	d := &b.draft
	numbers := map[string]any{}
	for _, f := range d.figures {
		if !f.isMissing {
			numbers[f.name] = jsonSafe(f.value)
		}
	}
	for i, value := range d.metrics {
		if !math.IsNaN(value) {
			numbers[b.metricSet.all[i].Name] = value
		}
	}
	for _, m := range d.nonFinite {
		numbers[b.metricSet.all[m.index].Name] = jsonSafe(m.value)
	}
	for i := range epochIndex {
		if d.raw[i].Known && b.isNumeric(i) {
			numbers[b.columns[i].Name] = jsonSafe(d.raw[i].Number)
		}
	}

	text, _ := json.Marshal(numbers) // strings and finite numbers always encode
	return string(text)
}

// checkEpochs rejects the rows that have an epoch if the first has none, and the reverse. A post is stored as one kind.
func (b *builder) checkEpochs() {
	for i := range b.outcomes {
		if (b.outcomes[i].Epoch == nil) != (b.outcomes[0].Epoch == nil) {
			b.reportErrorsAt(i)
			b.addError(epochColumn, nil, "only some rows have an epoch (post the finished model's rows separately)")
		}
	}
}
