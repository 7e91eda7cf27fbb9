//go:build duckdb_arrow && cgo

package tablefile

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

// line is a row of cells of a text file or sheet, with its line number.
type line struct {
	cells  []string
	number int
}

// blank reports whether all cells are empty.
func (l line) blank() bool { return l.filled() == 0 }

// isCodeFence reports whether the line is a Markdown code fence, as around a table that was copied from a document.
func (l line) isCodeFence() bool { return strings.HasPrefix(l.cells[0], "```") }

// filled returns the number of cells that are not blank.
func (l line) filled() int {
	return lists.Count(l.cells, func(c string) bool { return strings.TrimSpace(c) != "" })
}

// lineReader is an iterator over lines that ends with io.EOF. A line's cells are valid until the next call.
type lineReader interface {
	next() (line, error)
}

// grid extracts a table from lines: its header, and its rows without surrounding titles, totals and remarks.
type grid struct {
	path      string
	source    lineReader
	lookahead []line // read ahead, not returned yet
	// names are the column names, unique ignoring case.
	names []string
	// ragged is set if lines may be shorter than the header, as in a sheet.
	ragged bool
	// pendingFooter holds possible footer lines, such as a total or a remark. They are skipped if no row follows.
	pendingFooter []line
	queued        []line // lines of pendingFooter that turned out to be rows, not returned yet
	notes         []string
	// repeated counts the lines that repeat the header.
	repeated  int
	rawHeader []string // recognises the repetitions
	eof       bool     // whether source ended within the lines that were read ahead
}

const (
	// headLines is the number of lines that are read ahead to detect a file's layout.
	headLines = 200
	// titleLines is the number of leading lines that are searched for the header.
	titleLines = 30
)

// newGrid reads the first lines and detects the header.
func newGrid(path string, source lineReader, ragged bool) (*grid, error) {
	g := &grid{path: path, source: source, ragged: ragged}
	for len(g.lookahead) < headLines {
		next, err := source.next()
		if errors.Is(err, io.EOF) {
			g.eof = true
			break
		}
		if err != nil {
			return nil, err
		}
		if !next.blank() {
			g.lookahead = append(g.lookahead, line{slices.Clone(next.cells), next.number})
		}
	}

	if len(g.lookahead) == 0 {
		return nil, invalid.Errorf(path, "the file is empty")
	}
	return g, g.readHeader()
}

// readHeader finds the header, and skips a line of units below it.
func (g *grid) readHeader() error {
	width := g.width()
	g.joinHeaders(g.headerAt(width)) // a header of several lines becomes one line
	headerIndex := g.headerAt(width)
	if headerIndex > 0 {
		g.notef("%s above the header (line %d) %s skipped.",
			plural(headerIndex, "line"), g.lookahead[headerIndex].number, isOrAre(headerIndex))
	}

	header := g.lookahead[headerIndex]
	g.lookahead = g.lookahead[headerIndex+1:]
	if looksLikeData(header, g.lookahead) {
		return invalid.Errorf(g.path, "line %d holds values (%s), where the column names are expected",
			header.number, truncate(humanize.List(header.cells))).
			WithRemedy("write a first line that names them")
	}

	g.rawHeader = g.alignHeader(header.cells, width)
	g.names = g.uniqueNames(g.rawHeader)
	if len(g.lookahead) > 1 && isUnitsLine(g.lookahead[0], g.lookahead[1:]) {
		g.notef("Line %d has the units of the columns, and is skipped.", g.lookahead[0].number)
		g.lookahead = g.lookahead[1:]
	}
	return nil
}

// alignHeader trims the header's cells, and adds or drops blank ones so that they match the rows' columns.
func (g *grid) alignHeader(cells []string, width int) []string {
	for i, c := range cells {
		cells[i] = strings.TrimSpace(c)
	}

	// R writes row names without a header cell above them. A trailing delimiter also makes rows longer than the header,
	// but leaves their last cell blank.
	endsBlank := func(r line) bool { return len(r.cells) == width && r.cell(width-1) == "" }
	if len(cells) == width-1 && len(g.lookahead) > 0 && !slices.ContainsFunc(g.lookahead, endsBlank) {
		cells = append([]string{""}, cells...)
	}

	// Drop trailing columns that have neither a name nor values.
	hasLastCell := func(r line) bool { return r.cell(len(cells)-1) != "" }
	for len(cells) > 1 && cells[len(cells)-1] == "" && !slices.ContainsFunc(g.lookahead, hasLastCell) {
		cells = cells[:len(cells)-1]
	}

	return cells
}

// width returns the most common number of cells per line, and the larger number in a tie.
func (g *grid) width() int {
	count := make(map[int]int)
	best := 0
	for _, r := range g.lookahead {
		n := len(r.cells)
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
func (g *grid) headerAt(width int) int {
	// The fullest of the first lines shows how many columns are really in use.
	maxFilled := 0
	for _, r := range lists.Head(g.lookahead, titleLines) {
		if len(r.cells) <= width {
			maxFilled = max(maxFilled, r.filled())
		}
	}

	for i, r := range lists.Head(g.lookahead, titleLines) {
		isTooShort := len(r.cells) < width-1 && !g.ragged
		isTitle := width > 1 && r.filled() < 2 && len(r.cells) < maxFilled // Results, above two columns
		if isTooShort || isTitle || r.isCodeFence() {
			continue
		}
		if r.filled() >= maxFilled-1 {
			return i
		}

		if i == 0 && r.filled() > (width+1)/2 {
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
)

// looksLikeData reports whether a line has the same kind of values as the line below it, and so is not a header.
func looksLikeData(first line, rows []line) bool {
	if len(rows) == 0 {
		return false
	}

	for i, c := range lists.Head(first.cells, len(rows[0].cells)) {
		below := rows[0].cells[i]
		if (decimalCell.MatchString(c) && decimalCell.MatchString(below)) ||
			(booleanCell.MatchString(c) && booleanCell.MatchString(below)) {
			return true
		}
	}
	return false
}

// isUnitsLine reports whether the line below the header names units: its cells are words or blank, and at least one
// word is above a numeric column.
func isUnitsLine(first line, rows []line) bool {
	aboveNumbers := false
	for i, c := range first.cells {
		c = strings.TrimSpace(c)
		if !unitCell.MatchString(c) || booleanCell.MatchString(c) {
			return false
		}

		if !isValueColumn(first, rows, i) {
			// In a text column, a word may be an ordinary value, so only a blank, a hyphen or brackets are accepted.
			if c != "" && !strings.ContainsAny(c, "[(") && c != "-" {
				return false
			}
			continue
		}
		aboveNumbers = aboveNumbers || !slices.Contains(MissingMarkers, c)
	}

	return aboveNumbers
}

// uniqueNames makes column names unique, and names unnamed columns by their position.
func (g *grid) uniqueNames(cells []string) []string {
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

// next returns the next row, with one cell per column, or io.EOF. A line that may be a footer is held back until a row
// follows it. At the end of the file it is still in pendingFooter, where noteSkipped finds it.
func (g *grid) next() (line, error) {
	for len(g.queued) == 0 {
		r, err := g.nextLine()
		if err != nil {
			return line{}, err
		}

		// Drop blank cells beyond the last column.
		n := len(r.cells)
		for n > len(g.names) && r.cell(n-1) == "" {
			n--
		}
		r.cells = r.cells[:n]

		switch {
		case r.blank():
			continue
		case slices.EqualFunc(r.cells, g.rawHeader, func(cell, name string) bool {
			return strings.TrimSpace(cell) == name
		}):
			g.repeated++
			continue
		case g.ragged && n < len(g.names):
			r.cells = append(r.cells, make([]string, len(g.names)-n)...)
		}

		if g.maybeFooter(r) {
			g.pendingFooter = append(g.pendingFooter, line{slices.Clone(r.cells), r.number})
			continue
		}
		if len(g.pendingFooter) == 0 {
			return r, g.checkWidth(r)
		}

		// A row follows the pending lines, so they are rows too.
		g.queued = append(g.pendingFooter, line{slices.Clone(r.cells), r.number})
		g.pendingFooter = nil
	}

	r := g.queued[0]
	g.queued = g.queued[1:]
	return r, g.checkWidth(r)
}

// checkWidth returns an error if a line has too few or too many values.
func (g *grid) checkWidth(r line) error {
	if len(r.cells) == len(g.names) {
		return nil
	}
	return invalid.Errorf(g.path, "line %d has %s, and the header names %s",
		r.number, plural(len(r.cells), "value"), plural(len(g.names), "column")).
		WithRemedy("a value with a separator in it needs quotes around it; or the line was cut off")
}

// nextLine returns the next line, from the read-ahead buffer or the file.
func (g *grid) nextLine() (r line, err error) {
	switch {
	case len(g.lookahead) > 0:
		r = g.lookahead[0]
		g.lookahead = g.lookahead[1:]
	case g.eof:
		err = io.EOF
	default:
		r, err = g.source.next()
	}
	return r, err
}

// maybeFooter reports whether a line may be a footer: a total, or a single text in a table of several columns.
func (g *grid) maybeFooter(r line) bool {
	if len(g.names) == 1 {
		return r.isCodeFence()
	}

	// A total must leave some cell empty. A full line may be a row that happens to start with such a word.
	if totalCell.MatchString(r.cell(0)) && r.filled() < len(g.names) {
		return true
	}

	// A remark is a lone first cell, in a table of at least three columns.
	return r.filled() == 1 && len(g.names) > 2 && r.cells[0] != "" && (len(r.cells) == 1 || g.ragged)
}

// noteSkipped adds notes about skipped footers and repeated headers.
func (g *grid) noteSkipped() {
	for _, r := range g.pendingFooter {
		if !r.isCodeFence() {
			g.notef("Line %d (%s) is a footer, and is skipped.",
				r.number, truncate(strings.Trim(humanize.List(r.cells), ", ")))
		}
	}
	if g.repeated > 0 {
		verb := "repeat"
		if g.repeated == 1 {
			verb = "repeats"
		}
		g.notef("%s %s the header, and %s skipped.", plural(g.repeated, "line"), verb, isOrAre(g.repeated))
	}
}

// notef adds a note for the user.
func (g *grid) notef(format string, args ...any) {
	g.notes = append(g.notes, fmt.Sprintf(format, args...))
}

func plural(n int, noun string) string { return strconv.Itoa(n) + " " + humanize.Plural(n, noun) }

func isOrAre(n int) string {
	if n == 1 {
		return "is"
	}
	return "are"
}
