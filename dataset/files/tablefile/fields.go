package tablefile

import (
	"fmt"
	"slices"
	"strings"

	"hone/api/spec"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	spaces "hone/loop/space"
)

// This file maps a table's columns to the output fields that [TableFile.Write] writes, for tables of scenarios and of
// labelled examples. Tables of outcomes are mapped in outcomes.go.

// setFactor sets m up to read the values of a factor.
func (m *OutputField) setFactor(factor *loop.Factor) {
	m.Name = factor.Name
	m.As = AsNumber
	if factor.Kind != spaces.Numeric {
		m.As = AsLevel
		m.Levels = spec.LevelNames(factor)
	}
}

// ScenarioFields maps the columns of a table of partial scenarios to output fields. Each row of such a table requests
// samples: it has a level for some of the factors, and optionally a count.
func ScenarioFields(f *TableFile, space *loop.Space) ([]OutputField, error) {
	const count = "count"
	var fields []OutputField
	for _, c := range f.Columns {
		name := c.Name
		for _, prefix := range []string{scenarioField + ".", "where."} {
			name = strings.TrimPrefix(name, prefix)
		}

		field := OutputField{Name: name, Column: c.Name}
		if factor := spec.FactorOf(space, name); factor != nil {
			field.setFactor(factor)
			if field.As == AsNumber {
				if err := f.readBinsOrValues(&field, &c, factor); err != nil {
					return nil, err
				}
			}
		} else if spec.Alike(name, []string{count}) == 0 { // the name is "count", ignoring case and punctuation
			// A marker such as NA would be read as an empty cell, and so silently mean one sample.
			if words := lists.SortedKeys(f.markerCounts[c.Name]); len(words) > 0 {
				return nil, invalid.Errorf(f.Name+", column "+c.Name, "%q is not a number of samples", words[0]).
					WithRemedy("write a whole number, or nothing for 1")
			}
			field.Name = count
			field.As = AsNumber
		} else {
			known := append([]string{count}, spaces.FactorNames(space)...)
			return nil, invalid.Errorf(f.Name, "no factor of space %q is called %q", space.Name, c.Name).
				WithRemedy("%s; --column %s leaves it out",
					spec.Suggest(c.Name, known), humanize.ShellQuote(c.Name+"=ignore"))
		}

		if slices.ContainsFunc(fields, func(other OutputField) bool { return other.Name == field.Name }) {
			return nil, &loop.Error{
				Field:   f.Name,
				Problem: "two columns map to " + field.Name,
				Remedy:  "leave one out: --column " + humanize.ShellQuote(c.Name+"=ignore"),
			}
		}
		fields = append(fields, field)
	}

	return fields, nil
}

// readBinsOrValues sets a field up for a numeric factor of a scenario, whose cells are bins, ranges or exact values.
func (f *TableFile) readBinsOrValues(field *OutputField, c *FileColumn, factor *loop.Factor) error {
	if c.Kind != KindNumber || c.storedType != "VARCHAR" { // there is no notation to interpret
		field.As = AsText
	}
	field.Levels = spec.LevelNames(factor)

	for _, word := range lists.SortedKeys(f.markerCounts[c.Name]) {
		if c.Kind == KindNumber && strings.HasPrefix(word, "#") {
			return invalid.Errorf(f.Name+", column "+c.Name, "%q is a spreadsheet's error, not a value", word).
				WithRemedy("write a number, or nothing to let Hone draw one")
		}
		f.notes = append(f.notes, fmt.Sprintf("%s: %q counts as an empty cell, so Hone draws that value", c.Name, word))
	}
	return nil
}

// ExampleFields maps the columns of a table of labelled examples to output fields: factors by name, and other columns
// as written. If the table has the column [RawRowColumn], that is the only field.
func ExampleFields(f *TableFile, space *loop.Space) ([]OutputField, error) {
	if f.Column(RawRowColumn) != nil {
		return []OutputField{{Name: RawRowColumn, Column: RawRowColumn, As: AsText}}, nil
	}

	var fields []OutputField
	for _, c := range f.Columns {
		field := OutputField{Name: c.Name, Column: c.Name, As: AsWritten}
		if factor := spec.FactorOf(space, c.Name); factor != nil {
			field.setFactor(factor)
		}
		if strings.Contains(c.storedType, "BLOB") {
			return nil, invalid.Errorf(f.Name, "column %q holds binary data, which must be given as files", c.Name).
				WithRemedy("leave it out with --ignore %s", humanize.ShellQuote(c.Name))
		}
		fields = append(fields, field)
	}
	return fields, nil
}

// NotesOf returns the notes about the file, and about the columns that fields read as more than raw text. How a column
// was inferred does not matter to a field that copies its text: AsText always does, and AsWritten does for strings.
func (f *TableFile) NotesOf(fields []OutputField) []string {
	notes := slices.Clone(f.notes)
	for _, c := range f.Columns {
		isParsed := slices.ContainsFunc(fields, func(m OutputField) bool {
			return m.Column == c.Name && m.As != AsText && (m.As != AsWritten || c.storedType != "VARCHAR")
		})
		if isParsed && c.InferenceNote != "" {
			notes = append(notes, c.Name+": "+c.InferenceNote)
		}
	}
	return notes
}
