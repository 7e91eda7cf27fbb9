package folder

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"hone/internal/lists"
)

// This file splits the text of a list or a table into rows, as programs, people and spreadsheets save it.

// separators may divide a row into cells. Of two that fit equally well, the earlier one counts.
const separators = "\t,;| "

// tableTypes are the types of files that always have rows.
var tableTypes = []string{"csv", "tsv", "jsonl", "ndjson"}

// The headings of columns, as [heading] spells them.
var (
	fileHeadings = []string{
		"filename", "file", "filepath", "path", "image", "imagename", "imagepath", "imagefile", "imagefilename",
		"img", "imgname", "imgpath", "imageid", "frame",
	}
	// classHeadings has groups, the most explicit first.
	classHeadings = [][]string{
		{"labelname", "classname", "categoryname"}, {"label", "class", "category"}, {"labelid", "classid", "categoryid"},
	}
	textHeadings = []string{"text", "transcription", "caption", "sentence", "groundtruth"}
)

// row is a row of a table that is not blank. Lines count from 1.
type row struct {
	line  int
	cells []string
}

// cell returns "" for a column that the row lacks.
func (r row) cell(column int) string {
	if column < 0 || column >= len(r.cells) {
		return ""
	}
	return r.cells[column]
}

func (r row) hasContent() bool { return strings.TrimSpace(strings.Join(r.cells, "")) != "" }

// columns returns the columns of a header that have one of the headings.
func (r row) columns(headings ...string) []int {
	return lists.Filter(lists.Indices(len(r.cells)), func(column int) bool {
		return slices.Contains(headings, heading(r.cells[column]))
	})
}

// column returns the column for the first group of headings that a header has, or -1. It fails if there are two.
func (r row) column(role string, groups ...[]string) (int, error) {
	for _, headings := range groups {
		found := r.columns(headings...)
		if len(found) > 1 {
			return -1, fmt.Errorf("the %s may be in the column %q or in %q: rename or remove one",
				role, r.cells[found[0]], r.cells[found[1]])
		}
		if len(found) == 1 {
			return found[0], nil
		}
	}
	return -1, nil
}

// heading returns the letters and digits of a cell, in lower case.
func heading(cell string) string {
	isPunctuation := func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) }
	return strings.Join(strings.FieldsFunc(strings.ToLower(cell), isPunctuation), "")
}

// tableText returns a file as UTF-8 with line feeds. A file that is not Unicode is read as Windows-1252.
func (s *Search) tableText(file string) (text string, isUnicode bool, _ error) {
	text, err := ReadText(s.Files, file)
	isUnicode = utf8.ValidString(text)
	if !isUnicode {
		text, _ = charmap.Windows1252.NewDecoder().String(text) // every byte decodes
	}
	return strings.Join(splitLines(text), "\n"), isUnicode, err
}

// csvRows splits a text whose cells may be quoted. Spaces after a separator other than a tab belong to it.
func csvRows(text string, separator rune) (rows []row) {
	reader := csv.NewReader(strings.NewReader(text))
	reader.Comma = separator
	reader.FieldsPerRecord = -1
	reader.LazyQuotes = true
	reader.TrimLeadingSpace = separator != '\t'
	for {
		cells, err := reader.Read()
		if err != nil { // these settings accept any text, so this is its end
			return lists.Filter(rows, row.hasContent)
		}
		line, _ := reader.FieldPos(0)
		rows = append(rows, row{line, cells})
	}
}

func isJSONLines(file string) bool { return Type(file) == "jsonl" || Type(file) == "ndjson" }

// jsonRows returns a header with the keys of JSON lines, and a row for each line. A value other than a string stays JSON.
func jsonRows(text string) ([]row, error) {
	var header row
	var rows []row
	for i, line := range splitLines(text) {
		if strings.TrimSpace(line) == "" {
			continue
		}
		var record map[string]json.RawMessage
		if err := json.Unmarshal([]byte(line), &record); err != nil {
			return nil, fmt.Errorf("line %d is not a JSON object: %.60q", i+1, line)
		}

		for _, key := range lists.SortedKeys(record) {
			header.cells = lists.AppendUnique(header.cells, key)
		}
		cells := lists.Map(header.cells, func(key string) string { return jsonText(record[key]) })
		rows = append(rows, row{i + 1, cells})
	}
	return slices.Insert(rows, 0, header), nil
}

// jsonText returns the content of a string, "" for null, and any other value as it is written.
func jsonText(value json.RawMessage) (text string) {
	if json.Unmarshal(value, &text) != nil {
		return string(value)
	}
	return text
}
