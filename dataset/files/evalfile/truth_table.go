package evalfile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hone/api/spec"
	"hone/dataset/files/recordfile"
	"hone/dataset/files/records"
	"hone/dataset/files/summary"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// This file joins predictions with a ground truth that is a table.

type truthTable struct {
	rows []records.Record
	// idKey and labelKey are columns. Without the first, a row's ID is its position, from 0.
	idKey, labelKey string
	positions       map[string]int // by ID
	// factorKeys has the column of each factor, or "".
	factorKeys []string
	// splitKey is the column that divides the rows into sets, or "".
	splitKey string
	// classes has what each label stands for, once the predictions are joined.
	classes map[string]string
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
	splitKey := r.keyOf(rows[0], summary.SplitHeadings...)
	splits := lists.Map(rows, func(row records.Record) string { return row.Text(splitKey) })
	if summary.HasSetName(splits) && len(lists.Set(splits)) > 1 {
		t.splitKey = splitKey
	}

	for i := range rows {
		id := t.id(i)
		if first, isRepeated := t.positions[id]; isRepeated {
			return nil, fmt.Errorf("rows %d and %d both have the %s %.60q: give each its own", first+1, i+1, t.idKey, id)
		}
		t.positions[id] = i
	}
	return t, nil
}

func (t *truthTable) id(position int) string {
	if t.idKey == "" {
		return strconv.Itoa(position)
	}
	return plain(t.rows[position].Text(t.idKey))
}

// joinedName returns the name of a row's example. The IDs of two tables may be equal, or whole texts.
func (r *reading) joinedName(truth *truthTable, position int) string {
	name := truth.id(position)
	if !r.IsImported {
		name = r.GroundTruth + "#" + name
	}
	if !isName(name) {
		return fmt.Sprint(r.GroundTruth, ", row ", position+1)
	}
	return name
}

// rosterOfTable returns the examples of a ground truth that is a table.
func (r *reading) rosterOfTable(truth *truthTable) *roster {
	nameOf := truth.id
	if r.isJoined {
		nameOf = func(position int) string { return r.joinedName(truth, position) }
	}
	positions := maps.Clone(truth.positions)
	for position := range truth.rows {
		positions[r.joinedName(truth, position)] = position
	}

	return &roster{
		size: len(truth.rows),
		find: func(name string) int {
			if position, isFound := positions[plain(name)]; isFound {
				return position
			}
			return -1
		},
		failure: func(position int, _ namedExample) row {
			outcome := row{exampleField: nameOf(position)}
			if label := truth.classes[plain(truth.rows[position].Text(truth.labelKey))]; isName(label) {
				r.setClass(outcome, label)
			}
			r.copyLevels(outcome, truth, position)
			return outcome
		},
		split: func(position int) string { return truth.rows[position].Text(truth.splitKey) },
	}
}

// joinTruthTable gives the rows of Output their labels and factors. After an error, they are unchanged.
func (r *reading) joinTruthTable() error {
	truth, err := r.readTruthTable()
	if err == nil && truth.labelKey == "" {
		err = fmt.Errorf("none of its columns (%s) is the label: name it with %s",
			humanize.Printable(humanize.List(lists.SortedKeys(truth.rows[0]))), r.reader.RenameRemedy("COLUMN", labelField))
	}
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

		if !r.IsImported || !isName(outcome.text(exampleField)) {
			outcome[exampleField] = r.joinedName(truth, position)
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
	truth.classes = classes
	r.truth = truth
	r.isJoined = true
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
	case truth.columnWith(isPrediction) != "" && r.reader.Rename[truth.labelKey] != labelField:
		other := truth.columnWith(isPrediction)
		return nil, r.errorf("no prediction equals a value of the column %s in %s, but some equal those of %s: "+
			"name the column of the labels, as with %s", truth.labelKey, r.GroundTruth, other, r.reader.RenameRemedy(other, labelField))
	default:
		r.results.Warnf("No prediction equals any value of the column %s in %s.", truth.labelKey, r.GroundTruth)
	}
	return meanings, nil
}

// columnWith returns a column other than the IDs and the labels that has one of some values, or "".
func (t *truthTable) columnWith(isValue map[string]bool) string {
	column, _ := lists.First(lists.SortedKeys(t.rows[0]), func(key string) bool {
		hasValue := func(row records.Record) bool { return isValue[plain(row.Text(key))] }
		return key != t.idKey && key != t.labelKey && slices.ContainsFunc(t.rows, hasValue)
	})
	return column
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
