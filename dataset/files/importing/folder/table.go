package folder

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"unicode"

	"hone/dataset/files/tabletext"
	"hone/internal/lists"
	"hone/internal/spreadsheet"
	"hone/internal/usertext"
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

// ErrUnclearColumns matches the errors for a table whose header does not say what its columns mean.
var ErrUnclearColumns = errors.New("the columns are unclear")

func unclearf(format string, args ...any) error {
	return classifiedError{fmt.Errorf(format, args...), ErrUnclearColumns}
}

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
			return -1, unclearf("the %s may be in the column %q or in %q: rename or remove one",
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

// tableText returns the text of a file with line feeds as its only line endings. The caller adds the file to an error.
func (s *Search) tableText(file string) (string, error) {
	content, readErr := fs.ReadFile(s.Files, file)
	text, err := usertext.Decode(content)
	return strings.Join(splitLines(string(text)), "\n"), cmp.Or(readErr, err)
}

// csvRows splits a text whose cells may be quoted. Spaces after a separator other than a tab belong to it.
func csvRows(text string, separator rune) (rows []row) {
	reader := tabletext.NewCSV(strings.NewReader(text), separator)
	for {
		cells, err := reader.Read()
		if err != nil { // these settings accept any text, so this is its end
			return lists.Filter(rows, row.hasContent)
		}
		line, _ := reader.FieldPos(0)
		spreadsheet.UnescapeAll(cells)
		rows = append(rows, row{line, slices.Clone(cells)})
	}
}

func isJSONLines(file string) bool { return Type(file) == "jsonl" || Type(file) == "ndjson" }
