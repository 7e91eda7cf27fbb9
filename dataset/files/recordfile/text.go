package recordfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"strconv"

	"hone/dataset/files/records"
	"hone/dataset/files/tabletext"
	"hone/dataset/media/chat"
	"hone/internal/lists"
)

// asText converts the encoding for a decoder of text.
func asText(decode decoder) decoder {
	return func(t *Table, content []byte) error {
		content, err := io.ReadAll(tabletext.NewText(bytes.NewReader(content)))
		if err != nil {
			return err
		}
		return decode(t, content)
	}
}

var stringOrNaN = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|NaN|-?Infinity`)

// withoutNaN writes null for NaN, which is how Python saves a missing value of pandas, and for Infinity.
func withoutNaN(content []byte) []byte {
	if !bytes.Contains(content, []byte("NaN")) && !bytes.Contains(content, []byte("Infinity")) {
		return content
	}
	return stringOrNaN.ReplaceAllFunc(content, func(match []byte) []byte {
		if match[0] == '"' {
			return match
		}
		return []byte("null")
	})
}

func (t *Table) decodeLines(content []byte) (err error) {
	t.Rows, err = decodeObjects(content)
	if err != nil && json.Valid(withoutNaN(content)) { // a list, under the extension of lines
		t.Rows, err = decodeList(content)
	}
	return err
}

// decodeObjects reads JSON lines. A list of messages is a row with the key messages.
func decodeObjects(content []byte) (rows []records.Record, _ error) {
	decoder := json.NewDecoder(bytes.NewReader(withoutNaN(content)))
	for {
		var value json.RawMessage
		err := decoder.Decode(&value)
		if errors.Is(err, io.EOF) {
			return rows, nil
		}

		var row records.Record
		if err == nil && json.Unmarshal(value, &row) != nil && chat.Parse(value) != nil {
			row = records.Record{"messages": value}
		}
		if len(row) == 0 {
			return nil, fmt.Errorf(`row %d is no JSON object, such as {"text": "…"}`, len(rows)+1)
		}
		rows = append(rows, row)
	}
}

// listKeys are those under which a document may have its rows.
var listKeys = []string{"data", "rows", "records", "examples", "samples"}

// decodeList reads a list of objects, an object with such a list, or JSON lines, which also get the extension json.
func decodeList(content []byte) ([]records.Record, error) {
	var items []json.RawMessage
	if json.Unmarshal(withoutNaN(content), &items) == nil && chat.Parse(content) == nil {
		lines := lists.Map(items, func(item json.RawMessage) []byte { return item })
		return decodeObjects(bytes.Join(lines, []byte("\n")))
	}

	rows, err := decodeObjects(content)
	for _, key := range listKeys {
		if len(rows) == 1 && bytes.HasPrefix(rows[0][key], []byte("[")) {
			if listed, err := decodeList(rows[0][key]); err == nil {
				return listed, nil
			}
		}
	}
	return rows, err
}

// decodeDocument reads a list of rows, or the table that a single object has in any other layout.
func (t *Table) decodeDocument(content []byte) (err error) {
	content = bytes.TrimSpace(withoutNaN(content))
	t.Rows, err = decodeList(content)
	if err != nil || !isOneRow(t.Rows, content) || chat.Parse(content) != nil {
		return err
	}
	found, _, err := tabletext.FindTable(content, "", "")
	if found == nil {
		return err
	}

	t.isNested = found.Path != ""
	if found.MayBeRow || t.isNested {
		t.whole = t.Rows[0]
	}
	if t.isNested {
		t.Notes = append(t.Notes, fmt.Sprintf("Its rows are read from %.60q.", found.Path))
	}
	if found.Objects != nil {
		t.Rows, err = decodeList(found.Objects)
		return err
	}

	t.Rows = lists.Map(found.Rows, func(cells []json.RawMessage) records.Record {
		row := records.Record{}
		for column, name := range found.Names {
			row[name] = cells[column]
			if cells[column] == nil {
				row[name] = []byte("null")
			}
		}
		return row
	})
	return nil
}

// isOneRow reports whether the result of decodeList is the document itself.
func isOneRow(rows []records.Record, content []byte) bool {
	if len(rows) != 1 {
		return false
	}
	whole, _ := decodeObjects(content) // a list is no object
	return reflect.DeepEqual(rows, whole)
}

func (t *Table) decodeCSV(content []byte) error {
	return t.decodeCells(content, false /* expectsTabs */)
}

func (t *Table) decodeTSV(content []byte) error { return t.decodeCells(content, true /* expectsTabs */) }

// decodeCells reads delimited text. It leaves out a column without a name, which is the index of pandas.
func (t *Table) decodeCells(content []byte, expectsTabs bool) error {
	if len(bytes.TrimSpace(content)) == 0 {
		return nil
	}
	lines, err := tabletext.NewExactLines(content, expectsTabs)
	if err != nil {
		return err
	}
	newGrid := tabletext.NewGrid
	if t.isGenerated {
		newGrid = tabletext.NewVerbatimGrid
	}
	grid, err := newGrid("", lines, false /* ragged */)
	if err != nil {
		return err
	}

	// Unlike the columns of DuckDB, keys may differ only in case.
	names := grid.Header
	named := lists.Filter(names, func(name string) bool { return name != "" })
	if len(lists.Set(named)) < len(named) {
		names = grid.Names
	}
	for {
		line, err := grid.Next()
		if errors.Is(err, io.EOF) {
			t.Notes = append(t.Notes, grid.Notes()...)
			return nil
		}
		if err != nil {
			return err
		}

		if _, err := strconv.Atoi(line.Cells[0]); grid.HasRowNames && err != nil { // it would be lost
			return fmt.Errorf("line %d has a value more than the header: put quotes around a text that has a comma, "+
				"or name the first column", line.Number)
		}

		row := records.Record{}
		for column, name := range names {
			if grid.Header[column] != "" {
				row.SetText(name, line.Cells[column])
			}
		}
		t.Rows = append(t.Rows, row)
	}
}
