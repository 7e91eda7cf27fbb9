package evalfile

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"

	"hone/api/spec"
	"hone/loop"
)

// The fields of an outcome that this package reads or sets.
const (
	exampleField    = "example"
	sampleField     = "sample"
	correctField    = "correct"
	labelField      = "label"
	predictionField = "prediction"
	scenarioField   = "scenario"
)

// row is a line of [Options].Output.
type row map[string]any

// text returns a field as text, or "" if it has no value.
func (o row) text(field string) string {
	if o[field] == nil {
		return ""
	}
	return fmt.Sprint(o[field])
}

// scenario returns the row's factors, which may be nil.
func (o row) scenario() row {
	factors, _ := o[scenarioField].(map[string]any)
	return factors
}

// classOf returns a row's label, or else its level of the factor that has the classes.
func (r *reading) classOf(outcome row) string {
	if label := outcome.text(labelField); label != "" {
		return label
	}
	return outcome.scenario().text(r.reader.Classes.Factor)
}

// setClass gives a row its true class: as its label, and as the level of the factor that has the classes. A class that
// is no such level leaves the factor unknown.
func (r *reading) setClass(outcome row, class string) {
	if class != "" && !r.space.HasColumn(labelField) {
		outcome[labelField] = class
	}

	factor := spec.FactorOf(r.space, r.reader.Classes.Factor)
	if factor == nil || !slices.ContainsFunc(factor.Levels, func(l loop.Level) bool { return l.Name == class }) {
		return
	}
	outcome.setLevel(factor.Name, class)
}

func (o row) setLevel(factor, level string) {
	if o.scenario() == nil {
		o[scenarioField] = map[string]any{}
	}
	o.scenario()[factor] = level
}

// writeRows replaces Output with the rows that produce passes to write.
func (r *reading) writeRows(produce func(write func(row) error) error) error {
	file, err := os.OpenFile(r.Output+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())

	buffered := bufio.NewWriter(file)
	encoder := json.NewEncoder(buffered)
	err = produce(func(outcome row) error { return encoder.Encode(outcome) })
	if err := errors.Join(err, buffered.Flush(), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), r.Output)
}

// visitRows calls visit for each row of Output. An error gives the row's position in the user's table.
func (r *reading) visitRows(visit func(row) error) error {
	file, err := os.Open(r.Output)
	if err != nil {
		return err
	}
	defer file.Close()

	decoder := json.NewDecoder(bufio.NewReader(file))
	decoder.UseNumber()
	for number := range r.results.Rows {
		var outcome row
		err := decoder.Decode(&outcome)
		if err == nil {
			err = visit(outcome)
		}
		if err != nil {
			return fmt.Errorf("%s, %s: %w", r.results.Name, r.results.Position(number+1), err)
		}
	}
	return nil
}

// keepRows removes the rows from Output that keep rejects. index counts from 0. Messages keep their positions.
func (r *reading) keepRows(keep func(index int64, outcome row) bool) error {
	var kept []int64
	var index int64
	err := r.writeRows(func(write func(row) error) error {
		return r.visitRows(func(outcome row) error {
			index++
			if !keep(index-1, outcome) {
				return nil
			}
			kept = append(kept, index)
			return write(outcome)
		})
	})
	if err != nil {
		return err
	}

	position := r.results.Position
	r.results.Rows = int64(len(kept))
	r.results.Position = func(row int64) string { return position(kept[row-1]) }
	return nil
}

// editRows lets edit change each row of Output.
func (r *reading) editRows(edit func(row) error) error {
	return r.writeRows(func(write func(row) error) error {
		return r.visitRows(func(outcome row) error {
			if err := edit(outcome); err != nil {
				return err
			}
			return write(outcome)
		})
	})
}
