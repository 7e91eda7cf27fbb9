package tabletext

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/spreadsheet"
)

// Tables that are written for people often have extra lines around the data:
//
//	Evaluation of model 7     a title
//	image, speed, correct     the header
//	     , km/h,              units
//	a.png, 50,    true        the rows
//	Total,      , 1           a footer
//
// This file recognises the extra lines by heuristics, skips them, and tells the user so in a note.

// Line is a row of cells of a text file or sheet, with its line number.
type Line struct {
	Cells  []string
	Number int
}

// blank reports whether all cells are empty.
func (l Line) blank() bool { return l.Filled() == 0 }

// isCodeFence reports whether the line is a Markdown code fence, as around a table that was copied from a document.
func (l Line) isCodeFence() bool { return codeFence.MatchString(l.Cells[0]) }

var codeFence = regexp.MustCompile("^```+ ?\\w* *$")

// Filled returns the number of cells that are not blank.
func (l Line) Filled() int {
	return lists.Count(l.Cells, func(c string) bool { return strings.TrimSpace(c) != "" })
}

// LineReader is an iterator over lines that ends with io.EOF. A line's cells are valid until the next call.
type LineReader interface {
	Next() (Line, error)
}

// Grid extracts a table from lines: its header, and its rows without surrounding titles, totals and remarks.
type Grid struct {
	path      string
	source    LineReader
	lookahead []Line // read ahead, not returned yet
	// Names are the column names, unique ignoring case. Header has them as they are written, so some may be blank.
	Names, Header []string
	// HasRowNames is set if the rows have a cell more than the header, which is taken to be their first.
	HasRowNames bool
	// ragged is set if lines may be shorter than the header, as in a sheet.
	ragged bool
	// pendingFooter holds possible footer lines, such as a total or a remark. They are skipped if no row follows.
	pendingFooter []Line
	queued        []Line // lines of pendingFooter that turned out to be rows, not returned yet
	notes         []string
	// repeated counts the lines that repeat the header.
	repeated int
	eof      bool // whether source ended within the lines that were read ahead
}

const (
	// HeadLines is the number of lines that are read ahead to detect a file's layout.
	HeadLines = 200
	// titleLines is the number of leading lines that are searched for the header.
	titleLines = 30
)

// unescaped removes the apostrophes with which Hone keeps a spreadsheet from running a cell as a formula.
type unescaped struct{ LineReader }

func (u unescaped) Next() (Line, error) {
	line, err := u.LineReader.Next()
	spreadsheet.UnescapeAll(line.Cells)
	return line, err
}

// NewGrid reads the first lines and detects the header. A table that Hone has written gives its original values.
func NewGrid(path string, source LineReader, ragged bool) (*Grid, error) {
	return NewVerbatimGrid(path, unescaped{source}, ragged)
}

// NewVerbatimGrid is [NewGrid] for a table that cannot be Hone's, and so keeps every apostrophe.
func NewVerbatimGrid(path string, source LineReader, ragged bool) (*Grid, error) {
	g := &Grid{path: path, source: source, ragged: ragged}
	for len(g.lookahead) < HeadLines {
		next, err := source.Next()
		if errors.Is(err, io.EOF) {
			g.eof = true
			break
		}
		if err != nil {
			return nil, err
		}
		if !next.blank() {
			g.lookahead = append(g.lookahead, Line{slices.Clone(next.Cells), next.Number})
		}
	}

	if len(g.lookahead) == 0 {
		return nil, invalid.Errorf(path, "the file is empty")
	}
	return g, g.readHeader()
}

// readHeader finds the header, and skips a line of units below it.
func (g *Grid) readHeader() error {
	width := g.width()
	g.joinHeaders(g.headerAt(width)) // a header of several lines becomes one line
	headerIndex := g.headerAt(width)
	if headerIndex > 0 {
		g.notef("%s above the header (line %d) %s skipped.",
			humanize.Count(headerIndex, "line"), g.lookahead[headerIndex].Number, humanize.IsOrAre(headerIndex))
	}

	header := g.lookahead[headerIndex]
	g.lookahead = g.lookahead[headerIndex+1:]
	if looksLikeData(header, g.lookahead) {
		return invalid.Errorf(g.path, "line %d holds values (%s), where the column names are expected",
			header.Number, shown(header.Cells)).
			WithRemedy("write a first line that names them")
	}

	g.Header = g.alignHeader(header.Cells, width)
	g.Names = g.uniqueNames(g.Header)
	if len(g.lookahead) > 1 && isUnitsLine(g.lookahead[0], g.lookahead[1:]) {
		g.notef("Line %d has the units of the columns, and is skipped.", g.lookahead[0].Number)
		g.lookahead = g.lookahead[1:]
	}
	return nil
}

// alignHeader trims the header's cells, and adds or drops blank ones so that they match the rows' columns.
func (g *Grid) alignHeader(cells []string, width int) []string {
	for i, c := range cells {
		cells[i] = strings.TrimSpace(c)
	}

	// R writes row names without a header cell above them. A trailing delimiter also makes rows longer than the header,
	// but leaves their last cell blank.
	endsBlank := func(r Line) bool { return len(r.Cells) == width && r.cell(width-1) == "" }
	if len(cells) == width-1 && len(g.lookahead) > 0 && !slices.ContainsFunc(g.lookahead, endsBlank) {
		cells = append([]string{""}, cells...)
		g.HasRowNames = true
	}

	// Drop trailing columns that have neither a name nor values.
	hasLastCell := func(r Line) bool { return r.cell(len(cells)-1) != "" }
	for len(cells) > 1 && cells[len(cells)-1] == "" && !slices.ContainsFunc(g.lookahead, hasLastCell) {
		cells = cells[:len(cells)-1]
	}

	return cells
}

// width returns the most common number of cells per line, and the larger number in a tie.
func (g *Grid) width() int {
	count := make(map[int]int)
	best := 0
	for _, r := range g.lookahead {
		n := len(r.Cells)
		count[n]++
		if best == 0 || count[n] > count[best] || (count[n] == count[best] && n > best) {
			best = n
		}
	}
	return best
}

// headerAt returns the index of the header, or 0 if no line qualifies. width is the usual number of cells per line.
// Above rows of five filled cells:
//
//	Results,May   skipped: too short, or in a sheet too empty
//	Results,,,,   skipped: too empty
//	,b,c,d,e      the header: one name may be missing, as above an index
//
// The very first line needs only most of its names, such as five of seven.
func (g *Grid) headerAt(width int) int {
	// The fullest of the first lines shows how many columns are really in use.
	maxFilled := 0
	for _, r := range lists.Head(g.lookahead, titleLines) {
		if len(r.Cells) <= width {
			maxFilled = max(maxFilled, r.Filled())
		}
	}

	for i, r := range lists.Head(g.lookahead, titleLines) {
		isTooShort := len(r.Cells) < width-1 && !g.ragged
		isTitle := width > 1 && r.Filled() < 2 && len(r.Cells) < maxFilled // Results, above two columns
		if isTooShort || isTitle || r.isCodeFence() {
			continue
		}
		if r.Filled() >= maxFilled-1 {
			return i
		}

		if i == 0 && r.Filled() > (width+1)/2 {
			return i
		}
	}

	return 0
}

var (
	// decimalCell needs a fraction, as in 0.5 or 0,5, because an integer may well be a column's name.
	decimalCell = regexp.MustCompile(`^[-+]?\d*[.,]\d+$`)
	booleanCell = regexp.MustCompile(`^(?i:true|false)$`)
	numberCell  = regexp.MustCompile(`^[-+]?\d+([.,]\d+)*([eE][-+]\d+)?%?$`)
	// unitCell matches a short text in brackets, a dash, a short word such as kg or km/h, or nothing.
	unitCell = regexp.MustCompile(`^([\[(].{1,12}[\])]|[-–—]|[^\d\s]{1,6}(/[^\d\s]{1,4})?|)$`)
	// dateCell matches the start of a date, and dateFormatCell a description of one, such as yyyy-mm-dd hh:mm (UTC).
	dateCell       = regexp.MustCompile(`^\d{1,4}[-./]\d\d?[-./]\d{1,4}\b`)
	dateFormatCell = regexp.MustCompile(`(?i)^[\[(]?([ymd]{1,4}[-./][ymd]{1,4}[-./]|iso.?8601|utc|gmt|date|time|local)`)
)

// looksLikeData reports whether a line has the same kind of values as the line below it, and so is not a header.
func looksLikeData(first Line, rows []Line) bool {
	if len(rows) == 0 {
		return false
	}

	for i, c := range lists.Head(first.Cells, len(rows[0].Cells)) {
		below := rows[0].Cells[i]
		if (decimalCell.MatchString(c) && decimalCell.MatchString(below)) ||
			(booleanCell.MatchString(c) && booleanCell.MatchString(below)) {
			return true
		}
	}
	return false
}

// isUnitsLine reports whether the line below the header names units: its cells are words or blank, and at least one
// word is above a column of numbers or dates. If the line has no date where the rows do, a word in brackets suffices.
func isUnitsLine(first Line, rows []Line) bool {
	var aboveValues, lacksDate, hasBrackets bool
	for i := range first.Cells {
		c := first.cell(i)
		aboveDates := isDateColumn(rows, i)
		isUnit := unitCell.MatchString(c) || (aboveDates && dateFormatCell.MatchString(c))
		if !isUnit || booleanCell.MatchString(c) {
			return false
		}

		if aboveDates || isValueColumn(first, rows, i) {
			aboveValues = aboveValues || !slices.Contains(MissingMarkers, c)
			lacksDate = lacksDate || aboveDates
			continue
		}

		// In a text column, a word may be an ordinary value, so only a blank, a hyphen or brackets are accepted.
		inBrackets := func(line Line) bool { return strings.ContainsAny(line.cell(i), "[(") }
		if c != "" && !inBrackets(first) && c != "-" {
			return false
		}
		hasBrackets = hasBrackets || (inBrackets(first) && !slices.ContainsFunc(rows, inBrackets))
	}

	return aboveValues || (lacksDate && hasBrackets)
}

// isDateColumn reports whether every row has a date in a column.
func isDateColumn(rows []Line, column int) bool {
	return !slices.ContainsFunc(rows, func(row Line) bool { return !dateCell.MatchString(row.cell(column)) })
}

// UniqueNames returns the [Grid.Names] for a header.
func UniqueNames(header []string) []string { return new(Grid).uniqueNames(header) }

// uniqueNames makes column names unique, and names unnamed columns by their position.
func (g *Grid) uniqueNames(cells []string) []string {
	names := make([]string, len(cells))
	taken := make(map[string]bool)
	for i, name := range cells {
		if name == "" {
			name = "column " + strconv.Itoa(i+1)
		}

		unique := name
		for n := 1; taken[strings.ToLower(unique)]; n++ {
			unique = fmt.Sprintf("%s_%d", name, n)
		}

		if unique != name {
			g.notef("Two columns are called %q; the second is called %q here.", name, unique)
		}
		taken[strings.ToLower(unique)] = true
		names[i] = unique
	}

	return names
}

// totalCell matches the first cell of a summary line, such as "Total" or "Mean (all runs)".
var totalCell = regexp.MustCompile(
	`(?i)^(grand |sub-?)?(totals?|sum|summe|gesamt|total général|average|mean|count)\b.{0,12}$`)

// Next returns the next row, with one cell per column, or io.EOF. A line that may be a footer is held back until a row
// follows it. At the end of the file it is still in pendingFooter, where Notes finds it.
func (g *Grid) Next() (Line, error) {
	for len(g.queued) == 0 {
		r, err := g.nextLine()
		if err != nil {
			return Line{}, err
		}

		// Drop blank cells beyond the last column.
		n := len(r.Cells)
		for n > len(g.Names) && r.cell(n-1) == "" {
			n--
		}
		r.Cells = r.Cells[:n]

		switch {
		case r.blank():
			continue
		case slices.EqualFunc(r.Cells, g.Header, func(cell, name string) bool {
			return strings.TrimSpace(cell) == name
		}):
			g.repeated++
			continue
		case g.ragged && n < len(g.Names):
			r.Cells = append(r.Cells, make([]string, len(g.Names)-n)...)
		}

		if g.maybeFooter(r) {
			g.pendingFooter = append(g.pendingFooter, Line{slices.Clone(r.Cells), r.Number})
			continue
		}
		if len(g.pendingFooter) == 0 {
			return r, g.checkWidth(r)
		}

		// A row follows the pending lines, so they are rows too.
		g.queued = append(g.pendingFooter, Line{slices.Clone(r.Cells), r.Number})
		g.pendingFooter = nil
	}

	r := g.queued[0]
	g.queued = g.queued[1:]
	return r, g.checkWidth(r)
}

// checkWidth returns an error if a line has too few or too many values.
func (g *Grid) checkWidth(r Line) error {
	if len(r.Cells) == len(g.Names) {
		return nil
	}
	return invalid.Errorf(g.path, "line %d has %s, and the header names %s",
		r.Number, humanize.Count(len(r.Cells), "value"), humanize.Count(len(g.Names), "column")).
		WithRemedy("a value with a separator in it needs quotes around it; or the line was cut off")
}

// nextLine returns the next line, from the read-ahead buffer or the file.
func (g *Grid) nextLine() (r Line, err error) {
	switch {
	case len(g.lookahead) > 0:
		r = g.lookahead[0]
		g.lookahead = g.lookahead[1:]
	case g.eof:
		err = io.EOF
	default:
		r, err = g.source.Next()
	}
	return r, err
}

// maybeFooter reports whether a line may be a footer: a total, or a single text in a table of several columns.
func (g *Grid) maybeFooter(r Line) bool {
	if len(g.Names) == 1 {
		return r.isCodeFence()
	}

	// A total must leave some cell empty. A full line may be a row that happens to start with such a word.
	if totalCell.MatchString(r.cell(0)) && r.Filled() < len(g.Names) {
		return true
	}

	// A remark is a lone first cell, in a table of at least three columns.
	return r.Filled() == 1 && len(g.Names) > 2 && r.Cells[0] != "" && (len(r.Cells) == 1 || g.ragged)
}

// Notes tells the user what was skipped. Call it once, after the last row.
func (g *Grid) Notes() []string {
	for _, r := range g.pendingFooter {
		if !r.isCodeFence() {
			g.notef("Line %d (%s) is a footer, and is skipped.", r.Number, shown(r.Cells))
		}
	}
	if g.repeated > 0 {
		verb := "repeat"
		if g.repeated == 1 {
			verb = "repeats"
		}
		g.notef("%s %s the header, and %s skipped.", humanize.Count(g.repeated, "line"), verb, humanize.IsOrAre(g.repeated))
	}
	return g.notes
}

// notef adds a note for the user.
func (g *Grid) notef(format string, args ...any) {
	g.notes = append(g.notes, fmt.Sprintf(format, args...))
}

// MissingMarkers mark a missing value in any column. The first is the empty cell.
var MissingMarkers = []string{"", "NA", "N/A", "n/a", "NaN", "nan", "NAN", "NULL",
	"null", "Null", "None", "nil", "<NA>", "<null>", "NaT", `\N`, "-", "--", "—", "?",
	"#N/A", "#N/A N/A", "#NA", "#NULL!", "#REF!", "#VALUE!", "#DIV/0!", "#NAME?", "#NUM!"}

// shown abbreviates cells for a message.
func shown(cells []string) string {
	return humanize.Truncate(strings.Trim(humanize.List(cells), ", "), 40, "…")
}
