package tabletext

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
)

// Lines reads the lines of a delimited text file.
type Lines struct {
	path string
	csv  *csv.Reader
	// isUnquoted is set if quotes are part of the values. The lines are then read from source, and not by csv.
	isUnquoted bool
	source     *bufio.Reader
	// skippedLines is the number of lines that csv has not read.
	skippedLines int
	// last is the last byte other than a newline or space. openQuoteLine is the number of the last line read if it
	// ended in a multi-line value, else 0. Together they detect an unterminated quote, which the lenient reader takes
	// for a value that runs to the end of the file: that value has several lines, and the file ends without a quote.
	last          lastByte
	openQuoteLine int
}

// delimiters are those that sniffDelimiter tries, in order of preference.
const delimiters = ",;\t|"

// NewLines detects the delimiter, from a first line such as sep=; or else with sniffDelimiter.
func NewLines(path string, r io.Reader) (*Lines, error) { return newLines(path, r, 256<<10) }

// NewExactLines is [NewLines] for values that must not change. It keeps their leading spaces, unless the header has some
// too, and rejects a quote that ends before its value does. With expectsTabs, a comma may be part of a text.
func NewExactLines(text []byte, expectsTabs bool) (*Lines, error) {
	t, err := newLines("", bytes.NewReader(text), len(text)+1)
	if err != nil {
		return nil, err
	}
	first, _, _ := bytes.Cut(text, []byte("\n"))
	hasOtherDelimiter := !bytes.ContainsRune(first, '\t') && bytes.ContainsRune(first, t.Delimiter())
	if expectsTabs && !hasOtherDelimiter {
		t.csv.Comma = '\t'
		t.csv.TrimLeadingSpace = false
		t.detectUnquoted(text)
	}
	t.csv.TrimLeadingSpace = t.csv.TrimLeadingSpace && bytes.Contains(first, []byte(string(t.Delimiter())+" "))

	if line := t.misquotedLine(text); line > 0 && !t.isUnquoted {
		return nil, invalid.Errorf("", "line %d has a quote that does not end with its value", line).
			WithRemedy("put quotes around the whole value, and double those within it")
	}
	return t, nil
}

// newLines detects the layout from the first headSize bytes.
func newLines(path string, r io.Reader, headSize int) (*Lines, error) {
	t := &Lines{path: path}
	buffered := bufio.NewReaderSize(io.TeeReader(r, &t.last), headSize)
	head, err := buffered.Peek(headSize)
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

	t.source = buffered
	t.csv = NewCSV(buffered, separator)
	t.detectUnquoted(head)
	return t, nil
}

// Delimiter returns the character between the cells.
func (t *Lines) Delimiter() rune { return t.csv.Comma }

// detectUnquoted recognises a file of tabs that has no quoting, where two stray quotes would join all rows between them.
func (t *Lines) detectUnquoted(head []byte) {
	if t.Delimiter() != '\t' {
		return
	}
	lines := strings.FieldsFunc(string(head), func(r rune) bool { return r == '\n' })
	tabs := lists.Set(lists.Map(lines, func(line string) int { return strings.Count(line, "\t") }))
	isRegular := len(tabs) == 1
	hasOpenQuote := slices.ContainsFunc(lines, func(line string) bool { return t.misquotedLine([]byte(line)) > 0 })
	t.isUnquoted = isRegular && hasOpenQuote && (!tabs[0] || t.misquotedLine(head) > 0)
}

// misquotedLine returns the first line of a text whose quoted value goes on after its quote or never ends, or else 0.
func (t *Lines) misquotedLine(text []byte) int {
	if !bytes.ContainsRune(text, '"') {
		return 0
	}
	strict := NewCSV(bytes.NewReader(text), t.Delimiter())
	strict.LazyQuotes = false
	strict.TrimLeadingSpace = t.csv.TrimLeadingSpace
	for {
		_, err := strict.Read()
		parse, isMalformed := errors.AsType[*csv.ParseError](err)
		if isMalformed && errors.Is(err, csv.ErrQuote) {
			return parse.StartLine
		}
		if err != nil && !isMalformed {
			return 0
		}
	}
}

// NewCSV returns a lenient reader: it accepts stray quotes, and lines with any number of fields. It trims the space
// before a field, except between tabs, where that would swallow empty fields.
func NewCSV(r io.Reader, separator rune) *csv.Reader {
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
		reader := NewCSV(bytes.NewReader(head), delimiter)
		linesByWidth := make(map[int]int)
		var split []Line
		for range HeadLines {
			cells, err := reader.Read()
			if err != nil {
				break
			}
			linesByWidth[len(cells)]++
			split = append(split, Line{Cells: slices.Clone(cells)})
		}
		if isOneColumn(split) {
			continue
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

// isOneColumn reports whether a delimiter only occurs in the texts below a single name, as in statements that end with a
// semicolon. Below a title, it would split a header and most further lines.
func isOneColumn(lines []Line) bool {
	start := slices.IndexFunc(lines, func(l Line) bool { return len(l.Cells) > 1 })
	if start <= 0 {
		return start < 0
	}
	rest := lines[start:]
	rows := lists.Count(rest, func(l Line) bool { return l.Filled() > 1 })
	return rows < 2 || 2*rows <= len(rest)
}

// Next returns the next line's cells, which are valid until the next call, or io.EOF after the last line.
func (t *Lines) Next() (Line, error) {
	if t.isUnquoted {
		text, err := t.source.ReadString('\n')
		if text == "" {
			return Line{}, err
		}
		t.skippedLines++
		return Line{strings.Split(strings.TrimSuffix(text, "\n"), "\t"), t.skippedLines}, nil
	}

	cells, err := t.csv.Read()
	if errors.Is(err, io.EOF) {
		if t.openQuoteLine > 0 && t.last != '"' {
			return Line{}, invalid.Errorf(t.path, "line %d has an unterminated quote", t.openQuoteLine).
				WithRemedy("close the quote, or double it to write a literal one")
		}
		return Line{}, err
	}

	if parse, ok := errors.AsType[*csv.ParseError](err); ok {
		return Line{}, invalid.Errorf(t.path, "line %d: %s", parse.Line+t.skippedLines, parse.Err)
	}
	if err != nil {
		return Line{}, err
	}

	number, _ := t.csv.FieldPos(0)
	number += t.skippedLines
	t.openQuoteLine = 0
	if strings.Contains(cells[len(cells)-1], "\n") {
		t.openQuoteLine = number
	}
	return Line{cells, number}, nil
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
