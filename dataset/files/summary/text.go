package summary

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

// This file finds the tables in a trainer's printed output, between any other lines.

// terminalCode matches the escape sequences for colours and cursor movements.
var terminalCode = regexp.MustCompile(`\x1b\[[0-9;?]*[A-Za-z]`)

func linesOf(text string) []string {
	return strings.Split(terminalCode.ReplaceAllString(text, ""), "\n")
}

// printedResult is what a table of a text has turned out to be.
type printedResult struct {
	summary *Summary
	err     error
	// isBare is set for a matrix without names. title is the line above the table.
	isBare bool
	title  string
	// first and end are the indices of its first line, and of that after its last.
	first, end int
}

// ReadText reads the last table of results in a text.
func (r *Reader) ReadText(text string) (*Summary, error) {
	lines := linesOf(text)
	results, unusable := r.printedResults(lines, 0)

	// Scripts often print a bare matrix beside a report, which has the names of the classes.
	if named := lists.Filter(results, func(p printedResult) bool { return !p.isBare }); named != nil {
		results = named
	}
	if results == nil {
		return nil, unusable
	}

	last := results[len(results)-1]
	if last.err != nil {
		return nil, last.err
	}
	if err := r.checkSkipped(last, lines, last.end, len(lines)); err != nil {
		return nil, err
	}
	if len(results) == 1 {
		return last.summary, nil
	}

	for _, other := range results {
		if other.err == nil && areOfDifferentSets(other, last) {
			return nil, fmt.Errorf("the tables at lines %d and %d seem to be of different sets or tasks: %s",
				other.summary.Line, last.summary.Line, r.tableRemedy())
		}
	}
	last.summary.Notef("It has several tables, of which the last counts.")
	return last.summary, nil
}

// setWord matches the words by which a trainer's output tells sets and tasks apart.
var setWord = regexp.MustCompile(`\b(train|val|dev|test|bbox|segm)(?:ing|id|idation)?\b`)

// lastSetWord returns the stem of the last such word in a text, or "".
func lastSetWord(text string) string {
	matches := setWord.FindAllStringSubmatch(strings.Join(wordsOf(text), " "), -1)
	if matches == nil {
		return ""
	}
	return matches[len(matches)-1][1]
}

func areOfDifferentSets(a, b printedResult) bool {
	sizeA, _ := a.summary.examples()
	sizeB, _ := b.summary.examples()
	wordA := lastSetWord(a.title)
	wordB := lastSetWord(b.title)
	return (sizeA != sizeB && min(sizeA, sizeB) > 0) || (wordA != wordB && wordA != "" && wordB != "")
}

func (r *Reader) tableRemedy() string {
	const remedy = "name the words that are printed before the one that counts, as in "
	if r.UsesFlags {
		return remedy + "--printed 'Test results {table}'"
	}
	return remedy + `outcomes: {held-out: "Test results {table}"}`
}

// printedResults reads the tables from a line on. unusable is the error of the last one that lacks a usable figure.
func (r *Reader) printedResults(lines []string, first int) (results []printedResult, unusable error) {
	title := ""
	for at := first; at < len(lines); {
		s, t, length, err := r.readTableAt(lines[at:])
		if s != nil {
			s.Line = at + 1
		}

		switch {
		case IsUnusable(err):
			unusable = err
		case s != nil || err != nil:
			results = append(results, printedResult{
				summary: s,
				err:     err,
				isBare:  isNumber(t[0][0]),
				title:   title,
				first:   at,
				end:     at + length,
			})
			title = ""
		case !ruleLine.MatchString(lines[at]):
			title = lines[at]
		}
		at += max(1, length)
	}
	return results, unusable
}

// readTableAt reads the table that begins at the first line, including the rows that follow an interruption.
func (r *Reader) readTableAt(lines []string) (s *Summary, t Table, length int, err error) {
	if entries, length := harnessTable(lines, "Tasks"); entries != nil {
		s, err = r.readHarnessEntries(entries)
		return s, Table{{"Tasks"}}, length, err
	}

	t, length = r.tableAt(lines)
	var resumed Table
	if headings := r.headingsOf(lines[0]); r.isResultsHeader(headings) {
		if t == nil {
			t = Table{headings}
			length = 1
		}

		var further int
		resumed, further, err = r.resumedRows(t, lines[length:])
		if err != nil {
			return nil, t, length, err
		}
		t = append(t, resumed...)
		length += further
	}

	s, err = r.ReadTable(t)
	if s != nil && resumed != nil {
		s.Notef("Other output between the table's lines is left out.")
	}
	return s, t, length, err
}

// tableAt returns the table that begins at the first line, and the number of its lines, or nil and 0.
func (r *Reader) tableAt(lines []string) (t Table, length int) {
	for _, read := range []func([]string) (Table, int){r.alignedTable, borderedTable, arrayTable, numberTable} {
		if t, length := read(lines); len(t) > 1 {
			return t, length
		}
	}
	return nil, 0
}

var (
	border   = regexp.MustCompile(`[|│┃║]`)
	ruleLine = regexp.MustCompile(`^[-=+:|\s\x{2500}-\x{257f}]*$`)
)

// borderedTable reads a table with bars between its cells, as Detectron2, MMEngine and Rich print it.
func borderedTable(lines []string) (t Table, length int) {
	for _, line := range lines {
		if t != nil && line != "" && ruleLine.MatchString(line) {
			length++
			continue
		}

		cells := lists.Map(border.Split(line, -1), strings.TrimSpace)
		if len(cells) < 2 || progressBar.MatchString(line) || (t != nil && len(cells) != len(t[0])) {
			break
		}
		t = append(t, cells)
		length++
	}
	return unfolded(t.trimmed()), length
}

// unfolded puts the parts of a table below each other that were printed side by side, as in category|AP|category|AP.
func unfolded(t Table) Table {
	if len(t) == 0 {
		return nil
	}
	width := 1 + slices.Index(t[0][1:], t[0][0])
	if width < 2 || !slices.Equal(t[0], slices.Repeat(t[0][:width], len(t[0])/width)) {
		return t
	}

	out := Table{t[0][:width]}
	for _, row := range t[1:] {
		out = slices.AppendSeq(out, slices.Chunk(row, width))
	}
	return out
}

var (
	reportHeader = []string{"precision", "recall", "f1-score", "support"}
	progressBar  = regexp.MustCompile(`:\s+\d+%.*`)
)

// alignedHeader returns the headings of a line, beginning with that of the classes, or nil if it is no header.
func (r *Reader) alignedHeader(line string) []string {
	words := strings.Fields(progressBar.ReplaceAllString(line, ""))
	if slices.Equal(words[max(0, len(words)-len(reportHeader)):], reportHeader) { // a logger's prefix may come first
		return append([]string{""}, reportHeader...)
	}
	if len(words) == 0 || slices.ContainsFunc(words, isNumber) || border.MatchString(strings.Join(words, "")) {
		return nil
	}

	// A heading may be a class or a total of two words.
	for i := 0; i+1 < len(words); i++ {
		if joined := words[i] + " " + words[i+1]; r.Classes.Has(joined) || words[i+1] == "avg" {
			words = slices.Replace(words, i, i+2, joined)
		}
	}
	if !slices.Contains(classHeadings, keyOf(words[0])) {
		words = slices.Insert(words, 0, "")
	}

	// Ultralytics groups its headings, as in Box(P R mAP50) Mask(P R mAP50). They get the names that it saves.
	group := ""
	for i, heading := range words {
		if name, rest, opens := strings.Cut(heading, "("); opens && !strings.HasSuffix(rest, ")") {
			group = name
			heading = rest
		}
		if group != "" {
			words[i] = strings.Replace(group+"-"+strings.TrimSuffix(heading, ")"), "Box-mAP", "mAP", 1)
		}
	}
	return words
}

// alignedTable reads a table with spaces between its cells, as scikit-learn, pandas and Ultralytics print it. A row is
// a name, which may have spaces, and then a number for each heading.
func (r *Reader) alignedTable(lines []string) (t Table, length int) {
	header := r.alignedHeader(lines[0])
	if len(header) < 2 {
		return nil, 0
	}

	t = Table{header}
	isAfterGap := false
	for i, line := range lines[1:] {
		words := strings.Fields(line)
		if ruleLine.MatchString(line) {
			isAfterGap = len(t) > 1
			continue
		}

		// pandas prints the name of the rows below the header, which in a crosstab begins with the name of the columns.
		if i == 0 && len(words) == 1 && header[0] == "" && len(header) > 2 {
			if axisOf(header[1]) != "" || header[1] == "col_0" {
				t[0] = header[1:]
			}
			t[0][0] = words[0]
			continue
		}

		row := alignedRow(words, len(t[0])-1)
		if row == nil || (isAfterGap && !r.IsTotal(row[0])) {
			break
		}
		t = append(t, row)
		length = i + 2
	}
	return t, length
}

// alignedRow returns a name and the given number of figures, or nil.
func alignedRow(words []string, figures int) []string {
	if len(words) == 3 && words[0] == "accuracy" && figures == len(reportHeader) {
		return []string{words[0], "", "", words[1], words[2]}
	}

	nameLength := len(words) - figures
	isFigure := func(word string) bool { return isNumber(word) || word == "-" }
	if nameLength < 1 || lists.Count(words[nameLength:], isFigure) < figures {
		return nil
	}

	// A name of several numbers is a part of a wider row.
	name := words[:nameLength]
	if nameLength > 1 && lists.Count(name, isNumber) == nameLength {
		return nil
	}
	return append([]string{strings.TrimSuffix(strings.Join(name, " "), ":")}, words[nameLength:]...)
}

// arrayTable reads a matrix as NumPy and PyTorch print it. A long row takes several lines.
func arrayTable(lines []string) (t Table, length int) {
	_, rest, opens := strings.Cut(lines[0], "[[")
	if !opens {
		return nil, 0
	}

	var row []string
	for i, line := range lines {
		if i == 0 {
			line = rest
		}
		for _, item := range strings.Fields(arrayPunctuation.Replace(line)) {
			switch {
			case item == "]" && row == nil:
				return t, i + 1
			case item == "]":
				t = append(t, row)
				row = nil
			case isNumber(item):
				row = append(row, item)
			default:
				return nil, 0
			}
		}
	}
	return nil, 0
}

var arrayPunctuation = strings.NewReplacer("[", " ", ",", " ", "]", " ] ")

// numberTable reads lines of nothing but numbers, as NumPy's savetxt writes them.
func numberTable(lines []string) (t Table, length int) {
	for _, line := range lines {
		words := strings.Fields(line)
		if len(words) < 2 || lists.Count(words, isNumber) < len(words) {
			break
		}
		t = append(t, words)
	}
	return t, len(t)
}
