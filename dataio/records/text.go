package records

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"hone/internal/lists"
	"hone/media/chat"
)

// asText checks the encoding for a decoder of text.
func asText(decode func([]byte) ([]Record, error)) func([]byte) ([]Record, error) {
	return func(content []byte) ([]Record, error) {
		if !utf8.Valid(content) {
			return nil, errors.New("it has another encoding than UTF-8: save it as that")
		}
		return decode(bytes.TrimPrefix(content, []byte("\uFEFF")))
	}
}

var stringOrNaN = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|NaN`)

// withoutNaN writes null for NaN, which is how Python saves a missing value of pandas.
func withoutNaN(content []byte) []byte {
	if !bytes.Contains(content, []byte("NaN")) {
		return content
	}
	return stringOrNaN.ReplaceAllFunc(content, func(match []byte) []byte {
		if match[0] == '"' {
			return match
		}
		return []byte("null")
	})
}

// decodeObjects reads JSON lines. A list of messages is a row with the key messages.
func decodeObjects(content []byte) (rows []Record, _ error) {
	decoder := json.NewDecoder(bytes.NewReader(withoutNaN(content)))
	for {
		var value json.RawMessage
		err := decoder.Decode(&value)
		if errors.Is(err, io.EOF) {
			return rows, nil
		}

		var row Record
		if err == nil && json.Unmarshal(value, &row) != nil && chat.Parse(value) != nil {
			row = Record{"messages": value}
		}
		if len(row) == 0 {
			return nil, fmt.Errorf(`row %d is no JSON object, such as {"text": "…"}`, len(rows)+1)
		}
		rows = append(rows, row)
	}
}

// listKeys are those under which a document may have its rows.
var listKeys = []string{"data", "rows", "records", "examples", "samples"}

// decodeDocument reads a list of objects, an object with such a list, or JSON lines, which also get the extension json.
func decodeDocument(content []byte) ([]Record, error) {
	var items []json.RawMessage
	if json.Unmarshal(withoutNaN(content), &items) == nil && chat.Parse(content) == nil {
		lines := lists.Map(items, func(item json.RawMessage) []byte { return item })
		return decodeObjects(bytes.Join(lines, []byte("\n")))
	}

	rows, err := decodeObjects(content)
	for _, key := range listKeys {
		if len(rows) == 1 && typeOf(rows[0][key]) == '[' {
			if listed, err := decodeDocument(rows[0][key]); err == nil {
				return listed, nil
			}
		}
	}
	return rows, err
}

func decodeCSV(content []byte) ([]Record, error) {
	reader := csv.NewReader(bytes.NewReader(content))
	header, _, _ := bytes.Cut(content, []byte("\n"))
	if at := bytes.IndexAny(header, ";\t"); at >= 0 && !bytes.ContainsRune(header, ',') {
		reader.Comma = rune(header[at])
	}

	lines, err := reader.ReadAll()
	if err != nil {
		return nil, fmt.Errorf("%w: put quotes around a text that has a comma, a quote or a line break", err)
	}
	return withHeader(lines)
}

// decodeTSV reads a file with the quoting of CSV, or else without any.
func decodeTSV(content []byte) ([]Record, error) {
	reader := csv.NewReader(bytes.NewReader(content))
	reader.Comma = '\t'
	lines, err := reader.ReadAll()

	// Two stray quotes would join all rows between them into one cell.
	texts := strings.FieldsFunc(string(content), func(r rune) bool { return r == '\n' || r == '\r' })
	plain := lists.Map(texts, func(line string) []string { return strings.Split(line, "\t") })
	isRagged := slices.ContainsFunc(plain, func(cells []string) bool { return len(cells) != max(2, len(plain[0])) })
	if err != nil || (len(plain) > len(lines) && !isRagged) {
		lines = plain
	}
	return withHeader(lines)
}

// withHeader names cells by the first line. It leaves out a column without a name, which is the index of pandas,
// and the empty rows that a spreadsheet saves at the end.
func withHeader(lines [][]string) (rows []Record, _ error) {
	for len(lines) > 0 && slices.Max(lines[len(lines)-1]) == "" {
		lines = lines[:len(lines)-1]
	}
	if len(lines) == 0 {
		return nil, nil
	}
	header := lines[0]
	names := lists.Filter(header, func(name string) bool { return name != "" })
	if len(names) == 0 || len(lists.Set(names)) < len(names) {
		return nil, errors.New("its first line must give each column a name of its own")
	}

	for i, cells := range lines[1:] {
		if len(cells) != len(header) {
			return nil, fmt.Errorf("row %d has %d cells, and the header %d", i+1, len(cells), len(header))
		}
		row := Record{}
		for column, name := range header {
			row.SetText(name, cells[column])
		}
		delete(row, "")
		rows = append(rows, row)
	}
	return rows, nil
}
