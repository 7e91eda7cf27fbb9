package evalfile

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/dataio/recordfile"
	"hone/dataio/records"
	"hone/dataio/summary"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/spec"
)

// This file joins predictions with a ground truth that is a table.

type truthTable struct {
	rows []records.Record
	// idKey and labelKey are columns. Without the first, a row's ID is its position, from 0.
	idKey, labelKey string
	positions       map[string]int // by ID
	// factorKeys has the column of each factor, or "".
	factorKeys []string
}

// keyOf returns the key of a record that is renamed to, or spelled like, the first of some names that it has, or "".
func (r *reading) keyOf(record records.Record, names ...string) string {
	keys := lists.SortedKeys(record)
	for _, name := range names {
		sources := lists.Filter(lists.SortedKeys(r.reader.Rename), func(from string) bool {
			return r.reader.Rename[from] == name
		})
		for _, source := range append(sources, r.Columns.Named[name], name) {
			if i := spec.Alike(source, keys); i >= 0 {
				return keys[i]
			}
		}
	}
	return ""
}

// plain gives the same text for the ways in which tables write a value, such as 7 and 7.0, or true and True.
func plain(text string) string {
	text = strings.TrimSpace(text)
	whole := strings.TrimSuffix(text, ".0")
	if _, err := strconv.Atoi(whole); err == nil {
		return whole
	}
	if text == "True" || text == "False" {
		return strings.ToLower(text)
	}
	return text
}

func (r *reading) readTruthTable() (*truthTable, error) {
	table, err := recordfile.ReadTable(r.GroundTruth)
	if err != nil || len(table.Rows) == 0 {
		return nil, cmp.Or(err, fmt.Errorf("it has no rows: %s", r.groundTruthRemedy()))
	}
	rows := table.Rows
	for _, note := range table.Notes {
		r.results.Warnf("%s: %s", r.GroundTruth, note)
	}

	t := &truthTable{
		rows:       rows,
		idKey:      r.keyOf(rows[0], exampleField, "id"),
		labelKey:   r.keyOf(rows[0], labelField, "class", r.reader.Classes.Factor),
		positions:  map[string]int{},
		factorKeys: lists.Map(r.space.Factors, func(f loop.Factor) string { return r.keyOf(rows[0], f.Name) }),
	}
	if t.labelKey == "" {
		return nil, fmt.Errorf("none of its columns (%s) is the label: name it with %s",
			humanize.Printable(humanize.List(lists.SortedKeys(rows[0]))), r.reader.RenameRemedy("COLUMN", labelField))
	}

	for i, row := range rows {
		id := strconv.Itoa(i)
		if t.idKey != "" {
			id = plain(row.Text(t.idKey))
		}
		if first, isRepeated := t.positions[id]; isRepeated {
			return nil, fmt.Errorf("rows %d and %d both have the %s %.60q: give each its own", first+1, i+1, t.idKey, id)
		}
		t.positions[id] = i
	}
	return t, nil
}

// joinTruthTable gives the rows of Output their labels and factors. After an error, they are unchanged.
func (r *reading) joinTruthTable() error {
	truth, err := r.readTruthTable()
	if err != nil {
		return fmt.Errorf("the ground truth %s: %w", r.GroundTruth, err)
	}
	classes, err := r.resolveAnswers(truth)
	if err != nil {
		return err
	}

	joinedBy := cmp.Or(truth.idKey, "position from 0")
	err = r.editRows(func(outcome row) error {
		id := plain(outcome.text(exampleField))
		position, isFound := truth.positions[id]
		if !isFound {
			return fmt.Errorf("no row of %s has %.60q as its %s: name the column of its IDs with %s, or %s", r.GroundTruth,
				id, joinedBy, r.reader.RenameRemedy("COLUMN", exampleField), r.groundTruthRemedy())
		}
		label := classes[plain(truth.rows[position].Text(truth.labelKey))]
		if label == "" {
			return fmt.Errorf("row %d of %s has no %s: add it, or remove the row", position+1, r.GroundTruth, truth.labelKey)
		}

		// The IDs of two tables may be equal, or whole texts.
		if !r.IsImported {
			outcome[exampleField] = r.GroundTruth + "#" + id
		}
		if !isName(outcome.text(exampleField)) {
			outcome[exampleField] = fmt.Sprint(r.GroundTruth, ", row ", position+1)
		}

		prediction := classes[plain(outcome.text(predictionField))]
		if prediction != "" {
			outcome[predictionField] = prediction
		}
		outcome[correctField] = prediction == label
		r.setClass(outcome, label)
		r.copyLevels(outcome, truth, position)
		dropLongAnswers(outcome)
		return nil
	})
	if err != nil {
		return err
	}

	r.results.Kind = fmt.Sprintf("predictions, with the column %s of %s, joined by %s", truth.labelKey, r.GroundTruth, joinedBy)
	if r.results.Rows < int64(len(truth.rows)) {
		r.results.Warnf("Only %d of the %d rows of %s have a prediction, and the others do not count.",
			r.results.Rows, len(truth.rows), r.GroundTruth)
	}
	return nil
}

// resolveAnswers returns what each label and prediction stands for: a known class, or else itself.
func (r *reading) resolveAnswers(truth *truthTable) (map[string]string, error) {
	isLabel := lists.Set(lists.Map(truth.rows, func(row records.Record) string { return plain(row.Text(truth.labelKey)) }))
	isPrediction := map[string]bool{}
	err := r.visitRows(func(outcome row) error {
		isPrediction[plain(outcome.text(predictionField))] = true
		return nil
	})
	if err != nil {
		return nil, err
	}

	classes := &r.reader.Classes
	delete(isPrediction, "")
	labels := lists.SortedKeys(isLabel)
	predictions := lists.SortedKeys(isPrediction)
	answers := slices.Concat(labels, predictions)
	numbers := lists.Filter(answers, func(answer string) bool { return classes.AreNumbers([]string{answer}) })

	var numbered map[string]string
	hasOneSideNumbered := classes.AreNumbers(labels) != classes.AreNumbers(predictions)
	if classes.CanNumber(numbers) {
		numbered = r.reader.ResolveClasses(numbers, summary.Votes{}, &r.results.Remarks)
	}
	meanings := map[string]string{}
	for _, answer := range answers {
		meanings[answer] = cmp.Or(numbered[answer], classes.Spell(answer))
	}

	// A model may well get every answer wrong, but not by using other terms than the labels.
	isMeant := lists.Set(lists.Map(labels, func(label string) string { return meanings[label] }))
	switch {
	case slices.ContainsFunc(predictions, func(prediction string) bool { return isMeant[meanings[prediction]] }):
	case hasOneSideNumbered && slices.ContainsFunc(answers, classes.Has):
		return nil, r.errorf("either its predictions or the labels in %s are numbers. %s", r.GroundTruth, r.reader.ClassesRemedy())
	default:
		r.results.Warnf("No prediction equals any value of the column %s in %s. If another has the labels, set %s.",
			truth.labelKey, r.GroundTruth, r.reader.RenameRemedy("COLUMN", labelField))
	}
	return meanings, nil
}

// copyLevels gives an outcome the levels that its row of the ground truth names.
func (r *reading) copyLevels(outcome row, truth *truthTable, position int) {
	for f, key := range truth.factorKeys {
		factor := &r.space.Factors[f]
		if level := truth.rows[position].Text(key); factor.Level(level) >= 0 {
			outcome.setLevel(factor.Name, level)
		}
	}
}
