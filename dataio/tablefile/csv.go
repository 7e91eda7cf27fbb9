//go:build duckdb_arrow && cgo

package tablefile

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"strings"

	"hone/internal/invalid"
)

// textLines reads the lines of a delimited text file.
type textLines struct {
	path string
	csv  *csv.Reader
	// skippedLines is the number of lines consumed before csv started.
	skippedLines int
	// last is the last byte other than a newline or space. openQuoteLine is the number of the last line read if it
	// ended in a multi-line value, else 0. Together they detect an unterminated quote, which the lenient reader takes
	// for a value that runs to the end of the file: that value has several lines, and the file ends without a quote.
	last          lastByte
	openQuoteLine int
}

// delimiters are those that sniffDelimiter tries, in order of preference.
const delimiters = ",;\t|"

// newTextLines detects the delimiter, from a first line such as sep=; or else with sniffDelimiter.
func newTextLines(path string, r io.Reader) (*textLines, error) {
	t := &textLines{path: path}
	buffered := bufio.NewReaderSize(io.TeeReader(r, &t.last), 256<<10)
	head, err := buffered.Peek(256 << 10)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}

	first, _, _ := bytes.Cut(head, []byte("\n"))
	separator := rune(0)
	declared, ok := bytes.CutPrefix(bytes.ToLower(bytes.Trim(first, `" `)), []byte("sep="))
	if ok && len(declared) <= 1 {
		separator = '\t' // the default for a bare "sep="
		if len(declared) == 1 {
			separator = rune(declared[0])
		}
		t.skippedLines = 1
		if _, err := buffered.Discard(min(len(first)+1, len(head))); err != nil {
			return nil, err
		}
	} else {
		if err == nil { // the file is longer: drop the partial last line
			head = head[:bytes.LastIndexByte(head, '\n')+1]
		}
		separator = sniffDelimiter(head)
	}

	t.csv = newCSV(buffered, separator)
	return t, nil
}

// newCSV returns a lenient reader: it accepts stray quotes, and lines with any number of fields. It trims the space
// before a field, except between tabs, where that would swallow empty fields.
func newCSV(r io.Reader, separator rune) *csv.Reader {
	c := csv.NewReader(r)
	c.Comma = separator
	c.FieldsPerRecord = -1
	c.ReuseRecord = true
	c.LazyQuotes = true
	c.TrimLeadingSpace = separator != '\t'
	return c
}

// sniffDelimiter returns the delimiter that gives the most lines the same number of fields (width), or a comma if none
// splits any line.
func sniffDelimiter(head []byte) rune {
	best := ','
	bestLines := 0
	bestWidth := 1
	for _, delimiter := range delimiters {
		reader := newCSV(bytes.NewReader(head), delimiter)
		linesByWidth := make(map[int]int)
		for range headLines {
			cells, err := reader.Read()
			if err != nil {
				break
			}
			linesByWidth[len(cells)]++
		}

		for width, lines := range linesByWidth {
			// A tie goes to the delimiter that yields more fields.
			if width > 1 && (lines > bestLines || (lines == bestLines && width > bestWidth)) {
				best = delimiter
				bestLines = lines
				bestWidth = width
			}
		}
	}

	return best
}

// next returns the next line's cells, which are valid until the next call, or io.EOF after the last line.
func (t *textLines) next() (line, error) {
	cells, err := t.csv.Read()
	if errors.Is(err, io.EOF) {
		if t.openQuoteLine > 0 && t.last != '"' {
			return line{}, invalid.Errorf(t.path, "line %d has an unterminated quote", t.openQuoteLine).
				WithRemedy("close the quote, or double it to write a literal one")
		}
		return line{}, err
	}

	if parse, ok := errors.AsType[*csv.ParseError](err); ok {
		return line{}, invalid.Errorf(t.path, "line %d: %s", parse.Line+t.skippedLines, parse.Err)
	}
	if err != nil {
		return line{}, err
	}

	number, _ := t.csv.FieldPos(0)
	number += t.skippedLines
	t.openQuoteLine = 0
	if strings.Contains(cells[len(cells)-1], "\n") {
		t.openQuoteLine = number
	}
	return line{cells, number}, nil
}

// lastByte records the last byte written that is neither a newline nor a space.
type lastByte byte

// Write implements io.Writer.
func (l *lastByte) Write(p []byte) (int, error) {
	if text := bytes.TrimRight(p, "\n "); len(text) > 0 {
		*l = lastByte(text[len(text)-1])
	}
	return len(p), nil
}
