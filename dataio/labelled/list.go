package labelled

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"hone/dataio/groundtruth"
	"hone/dataio/importing/folder"
	"hone/internal/lists"
)

// This file reads a list of files with their classes or texts, as people and spreadsheets save it.

// noClass is the label of an example that belongs to no class.
const noClass = "none of these"

var (
	listFile    = regexp.MustCompile(`(?i)(^|/)(labels|metadata|gt)\.(txt|csv|tsv)$`)
	labelHeader = regexp.MustCompile(`(?i)^\s*(label|class|category|text|transcription)\s*$`)
)

// readList returns the label of each of the search's images that has one, or nil if the folder has no list.
func (r *reader) readList() (labels map[string]string, _ error) {
	list, hasList := lists.First(r.Search.Paths, listFile.MatchString)
	if !hasList {
		return labels, nil
	}
	text, err := fs.ReadFile(r.Files, list)
	if err != nil {
		return nil, err
	}

	t := parseList(asUTF8(text), folder.Type(list) == "csv", groundtruth.OfFiles(r.Images))
	if len(t.rows) == 0 { // it may list the classes instead
		return labels, nil
	}
	column := t.labelColumn()
	if column < 0 {
		return nil, fmt.Errorf("%s has several columns beside the file's name: name one of them label in a first row", list)
	}

	r.Kind = "the list " + list
	labels = map[string]string{}
	var unknown []string
	for i, row := range t.rows {
		file := t.fileOf(row)
		label := cell(row, column)
		switch {
		case strings.TrimSpace(label) == "", file == "" && i == 0:
		case file == "":
			unknown = append(unknown, cell(row, t.fileColumn))
		case labels[file] != "" && labels[file] != label:
			return nil, fmt.Errorf("%s gives %s two labels: keep one", list, file)
		case strings.EqualFold(strings.TrimSpace(label), noClass):
			r.WithoutClass = append(r.WithoutClass, file)
		default:
			labels[file] = label
		}
	}
	r.warn("rows of "+list+" name no single file, and are not used", unknown)
	return labels, nil
}

// asUTF8 decodes UTF-8, UTF-16 with a byte order mark, or else Windows-1252.
func asUTF8(text []byte) string {
	text, _, _ = transform.Bytes(unicode.BOMOverride(transform.Nop), text) // invalid bytes become U+FFFD
	if !utf8.Valid(text) {
		text, _ = charmap.Windows1252.NewDecoder().Bytes(text) // every byte decodes
	}
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	return strings.ReplaceAll(string(text), "\r", "\n")
}

// table is a list whose separator is known.
type table struct {
	rows       [][]string
	fileColumn int
	files      *groundtruth.Set
}

func cell(row []string, column int) string {
	if column < len(row) {
		return row[column]
	}
	return ""
}

func (t *table) fileOf(row []string) string {
	if found, _ := t.files.Find(strings.TrimSpace(cell(row, t.fileColumn))); found >= 0 {
		return t.files.Examples[found].File
	}
	return ""
}

// parseList takes the separator and the column with which the rows name most files. It has no rows if they name none.
func parseList(text string, isCSV bool, files *groundtruth.Set) (best table) {
	const maxFileColumn = 4
	bestScore := 0
	for _, separator := range "\t,;| " {
		rows := splitRows(text, separator, isCSV)
		for column := range maxFileColumn {
			candidate := table{rows: rows, fileColumn: column, files: files}
			if score := candidate.score(); score > bestScore {
				best = candidate
				bestScore = score
			}
		}
	}
	return best
}

// score counts the named files. A name with an extension counts twice, because a class or a row's number may equal a stem.
func (t *table) score() int {
	scores := map[string]int{}
	for _, row := range t.rows {
		if file := t.fileOf(row); file != "" {
			scores[file] = 1 + min(1, len(folder.Type(cell(row, t.fileColumn))))
		}
	}
	return lists.Sum(lists.SortedValues(scores))
}

// splitRows returns the rows that have the separator. Outside CSV, quotes and further commas belong to the text.
func splitRows(text string, separator rune, isCSV bool) (rows [][]string) {
	lines := strings.Split(text, "\n")
	switch {
	case isCSV:
		reader := csv.NewReader(strings.NewReader(text))
		reader.Comma = separator
		reader.FieldsPerRecord = -1
		reader.LazyQuotes = true
		rows, _ = reader.ReadAll() // these settings accept any text
	case separator == '\t':
		rows = lists.Map(lines, func(line string) []string { return strings.Split(line, "\t") })
	default:
		rows = lists.Map(lines, func(line string) []string { return strings.SplitN(line, string(separator), 2) })
	}
	return lists.Filter(rows, func(row []string) bool { return len(row) > 1 && row[0] != "sep=" })
}

// labelColumn returns the column with a header such as label, or the only other one that is not empty, or else -1.
func (t *table) labelColumn() int {
	if column := slices.IndexFunc(t.rows[0], labelHeader.MatchString); column >= 0 && t.fileOf(t.rows[0]) == "" {
		return column
	}

	var filled []int
	for _, row := range t.rows {
		for column, value := range row {
			if column != t.fileColumn && strings.TrimSpace(value) != "" {
				filled = lists.AppendUnique(filled, column)
			}
		}
	}

	switch len(filled) {
	case 0: // nobody has filled it in yet
		return t.fileColumn + 1
	case 1:
		return filled[0]
	}
	return -1
}
