package request

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"strings"

	"hone/api/spec"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/usertext"
	"hone/loop"
	"hone/loop/space"
)

// columnar matches the start of column-oriented JSON, as pandas writes it: {"light": {"0": "low", ... It captures the
// first key.
var columnar = regexp.MustCompile(`^\{\s*"([^"]*)"\s*:\s*[\[{]`)

// IsList reports whether a file is a YAML, JSON or NDJSON list rather than a table. If its extension does not settle
// that, head, its first bytes, does.
func IsList(path string, head []byte) bool {
	switch strings.ToLower(filepath.Ext(path)) {
	case ".yaml", ".yml":
		return true
	case ".csv", ".tsv", ".tab":
		return false
	}

	text, _ := usertext.Decode(head) // reading the whole file reports a wrong encoding
	text = bytes.TrimSpace(text)
	if len(text) == 0 {
		return true // the list parser reports that it is empty
	}

	// An object whose first value is a list or an object is a table, unless it is an NDJSON entry with "where" first.
	if match := columnar.FindSubmatch(text); match != nil && string(match[1]) != "where" {
		return false
	}

	// These characters start a YAML list, JSON, a comment or a YAML directive.
	return strings.ContainsRune("-[{#%", rune(text[0]))
}

// ScenarioTable is a user's table of partial scenarios. Each row has levels for some factors, and a count.
type ScenarioTable struct {
	// Name is the user's name for the table.
	Name string
	// Rows holds the rows as NDJSON. Columns maps their fields to the table's columns.
	Rows    []byte
	Columns map[string]string
	// Position returns the location of a 1-based row in the user's table, such as "line 7".
	Position func(row int64) string
}

// Scenarios returns the samples that the table requests, and a note if the user may have forgotten a count. Empty rows
// are skipped.
func (t *ScenarioTable) Scenarios(space *loop.Space) (samples []space.Request, note string, err error) {
	list, rows, uncounted, err := nonEmptyRows(t.Rows)
	if err != nil {
		return nil, "", err
	}
	if len(rows) == 0 {
		return nil, "", invalid.Errorf(t.Name, "no samples are requested: all rows are empty")
	}
	if t.Columns[countField] != "" && len(uncounted) > 0 {
		note = fmt.Sprintf("%s has no count in %s, which asks for 1 sample (rows without a count: %d).",
			humanize.Printable(t.Name), t.Position(int64(uncounted[0])), len(uncounted))
	}

	samples, err = spec.ParseScenarios(list, space)
	if problems, ok := errors.AsType[spec.Errors](err); ok {
		err = t.locate(problems, rows)
	}
	return samples, note, err
}

// countField is the field that holds the number of requested samples.
const countField = "count"

// nonEmptyRows returns the non-empty rows as NDJSON, their row numbers in the table, and the numbers of the rows
// without a count.
func nonEmptyRows(text []byte) (list []byte, rows, uncounted []int, err error) {
	row := 0
	for line := range bytes.Lines(text) {
		row++
		var r map[string]any
		decoder := json.NewDecoder(bytes.NewReader(line))
		decoder.UseNumber()
		if err := decoder.Decode(&r); err != nil {
			return nil, nil, nil, fmt.Errorf("row %d: %w", row, err)
		}

		maps.DeleteFunc(r, func(_ string, value any) bool { return value == nil })
		if len(r) == 0 {
			continue
		}
		encoded, err := json.Marshal(r)
		if err != nil {
			return nil, nil, nil, err
		}

		list = append(append(list, encoded...), '\n')
		rows = append(rows, row)
		if r[countField] == nil {
			uncounted = append(uncounted, row)
		}
	}

	return list, rows, uncounted, nil
}

// locate rewrites the locations of validation errors in terms of the user's table. The errors refer to the NDJSON list
// that nonEmptyRows made, whose line n is the table's row rows[n-1].
func (t *ScenarioTable) locate(problems spec.Errors, rows []int) error {
	var located []error
	for _, problem := range problems {
		fieldErr := *problem.Refusal
		_, field, _ := strings.Cut(fieldErr.Field, "].") // the name after the entry's index
		fieldErr.Field = t.Name
		if problem.Line <= len(rows) {
			fieldErr.Field += ", " + t.Position(int64(rows[problem.Line-1]))
		}
		if column := t.Columns[field]; column != "" {
			fieldErr.Field += ", column " + column
		}
		if field == countField && fieldErr.Remedy == "" {
			fieldErr.Remedy = "use digits only, such as 1200"
		}
		located = append(located, &fieldErr)
	}

	return errors.Join(located...)
}
