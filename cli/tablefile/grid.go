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
	"hone/internal/lists"
	"hone/loop"
)

// line is a row of cells of a text file or sheet, with its line number.
type line struct {
	cells  []string
	number int
}

// blank reports whether all cells are empty.
func (l line) blank() bool { return l.filled() == 0 }

func (l line) filled() int {
	return lists.Count(l.cells, func(c string) bool { return strings.TrimSpace(c) != "" })
}

// lines is an iterator over lines that ends with io.EOF. A line's cells are valid until the next call.
type lines interface {
	next() (line, error)
}

// grid extracts a table from lines: its header, and its rows without surrounding titles, totals and remarks.
type grid struct {
	path string
	from lines
	head []line // read ahead, not returned yet
	// names are the column names, unique ignoring case.
	names []string
	// ragged is set if lines may be shorter than the header, as in a sheet.
	ragged bool
	// held are possible footer lines, such as a total or a remark. They are skipped if no row follows.
	held  []line
	over  []line // held lines that turned out to be rows
	notes []string
	// repeated counts the lines that repeat the header.
	repeated int
	header   []string
	ended    bool
}

const (
	headLines = 200
	// titleLines is the number of leading lines that are searched for the header.
	titleLines = 30
)

// newGrid reads the first lines and detects the header.
func newGrid(path string, from lines, ragged bool) (*grid, error) {
	l := &grid{path: path, from: from, ragged: ragged}
	for len(l.head) < headLines {
		next, err := from.next()
		if errors.Is(err, io.EOF) {
			l.ended = true
			break
		}
		if err != nil {
			return nil, err
		}
		if !next.blank() {
			l.head = append(l.head, line{slices.Clone(next.cells), next.number})
		}
	}
	if len(l.head) == 0 {
		return nil, &loop.Error{Field: path, Problem: "the file is empty"}
	}
	return l, l.begin()
}

// begin finds the header, and skips a line of units below it.
func (l *grid) begin() error {
	width := l.width()
	l.joinHeaders()
	at := l.headerAt(width)
	if at > 0 {
		l.notes = append(l.notes, fmt.Sprintf("%s above the header (line %d) %s skipped.", plural(at, "line"), l.head[at].number, are(at)))
	}
	header := l.head[at]
	l.head = l.head[at+1:]
	if looksLikeData(header, l.head) {
		return &loop.Error{Field: l.path, Problem: fmt.Sprintf("line %d holds values (%s), where the column names are expected", header.number, clip(strings.Join(header.cells, ", "))),
			Remedy: "write a first line that names them"}
	}
	for i, c := range header.cells {
		header.cells[i] = strings.TrimSpace(c)
	}
	// R writes row names without a header cell above them.
	if len(header.cells) == width-1 && len(l.head) > 0 && !slices.ContainsFunc(l.head, func(r line) bool { return len(r.cells) == width && strings.TrimSpace(r.cells[width-1]) == "" }) {
		header.cells = append([]string{""}, header.cells...)
	}
	for n := len(header.cells); n > 1 && header.cells[n-1] == "" && l.empty(n-1); n-- {
		header.cells = header.cells[:n-1]
	}
	l.header = slices.Clone(header.cells)
	l.names = l.named(header.cells)
	if len(l.head) > 1 && isUnitsLine(l.head[0], l.head[1:]) {
		l.notes = append(l.notes, fmt.Sprintf("Line %d has the units of the columns, and is skipped.", l.head[0].number))
		l.head = l.head[1:]
	}
	return nil
}

// width returns the most common number of cells per line.
func (l *grid) width() int {
	count := make(map[int]int)
	best := 0
	for _, r := range l.head {
		n := len(r.cells)
		count[n]++
		if best == 0 || count[n] > count[best] || count[n] == count[best] && n > best {
			best = n
		}
	}
	return best
}

// headerAt returns the index of the first line that has a name for every column; one name may be missing, as above an
// index. It returns 0 if there is no such line.
func (l *grid) headerAt(width int) int {
	most := 0
	for _, r := range l.head[:min(len(l.head), titleLines)] {
		if len(r.cells) <= width {
			most = max(most, r.filled())
		}
	}
	for i, r := range l.head[:min(len(l.head), titleLines)] {
		if n := len(r.cells); n < width-1 && !l.ragged || width > 1 && r.filled() < 2 && n < most || strings.HasPrefix(r.cells[0], "```") {
			continue
		}
		if r.filled() >= most-1 {
			return i
		}
		if i == 0 && r.filled() > (width+1)/2 {
			return i
		}
	}
	return 0
}

// empty reports whether a column is blank in all lines read ahead.
func (l *grid) empty(column int) bool {
	return !slices.ContainsFunc(l.head, func(r line) bool { return r.cell(column) != "" })
}

var (
	decimalCell = regexp.MustCompile(`^[-+]?\d*[.,]\d+$`)
	truthCell   = regexp.MustCompile(`^(?i:true|false)$`)
	numberCell  = regexp.MustCompile(`^[-+]?\d+([.,]\d+)*%?$`)
	unitCell    = regexp.MustCompile(`^([\[(].{1,12}[\])]|[-–—]|[^\d\s]{1,6}(/[^\d\s]{1,4})?|)$`)
)

// looksLikeData reports whether a line has the same kind of values as the line below it, and so is not a header.
func looksLikeData(first line, rows []line) bool {
	if len(rows) == 0 {
		return false
	}
	for i, c := range first.cells {
		if i >= len(rows[0].cells) {
			continue
		}
		below := rows[0].cells[i]
		if decimalCell.MatchString(c) && decimalCell.MatchString(below) || truthCell.MatchString(c) && truthCell.MatchString(below) {
			return true
		}
	}
	return false
}

// isUnitsLine reports whether the line below the header names units: its cells are words or blank, and at least one
// word is above a numeric column.
func isUnitsLine(first line, rows []line) bool {
	above := false
	for i, c := range first.cells {
		c = strings.TrimSpace(c)
		if !unitCell.MatchString(c) || truthCell.MatchString(c) {
			return false
		}
		numbers := lists.Count(rows, func(r line) bool { return numberCell.MatchString(r.cell(i)) })
		if numbers*10 < len(rows)*9 {
			// In a text column, a word may be an ordinary value.
			if c != "" && !strings.ContainsAny(c, "[(") && c != "-" {
				return false
			}
			continue
		}
		above = above || c != ""
	}
	return above
}

// named makes column names unique, and names unnamed columns by their position.
func (l *grid) named(cells []string) []string {
	names, taken := make([]string, len(cells)), make(map[string]bool)
	for i, name := range cells {
		if name == "" {
			name = "column " + strconv.Itoa(i+1)
		}
		free := name
		for n := 1; taken[strings.ToLower(free)]; n++ {
			free = fmt.Sprintf("%s_%d", name, n)
		}
		if free != name {
			l.notes = append(l.notes, fmt.Sprintf("Two columns are called %q; the second is called %q here.", name, free))
		}
		taken[strings.ToLower(free)] = true
		names[i] = free
	}
	return names
}

var totalCell = regexp.MustCompile(`(?i)^(grand |sub-?)?(totals?|sum|summe|gesamt|total général|average|mean|count)\b.{0,12}$`)

// next returns the next row, with one cell per column, or io.EOF.
func (l *grid) next() (line, error) {
	for len(l.over) == 0 {
		r, err := l.take()
		if err != nil {
			return line{}, err
		}
		n := len(r.cells)
		for n > len(l.names) && strings.TrimSpace(r.cells[n-1]) == "" {
			n--
		}
		r.cells = r.cells[:n]
		switch {
		case r.blank():
			continue
		case slices.EqualFunc(r.cells, l.header, func(cell, name string) bool { return strings.TrimSpace(cell) == name }):
			l.repeated++
			continue
		case l.ragged && n < len(l.names):
			r.cells = append(r.cells, make([]string, len(l.names)-n)...)
		}
		if l.remark(r) {
			l.held = append(l.held, line{slices.Clone(r.cells), r.number})
			continue
		}
		if len(l.held) == 0 {
			return r, l.fits(r)
		}
		// A row follows the held lines, so they are rows too.
		l.over, l.held = append(l.held, line{slices.Clone(r.cells), r.number}), nil
	}
	r := l.over[0]
	l.over = l.over[1:]
	return r, l.fits(r)
}

// fits returns an error if a line has too few or too many values.
func (l *grid) fits(r line) error {
	if len(r.cells) == len(l.names) {
		return nil
	}
	return &loop.Error{Field: l.path, Problem: fmt.Sprintf("line: %d has %s, and the header names %s", r.number, plural(len(r.cells), "value"), plural(len(l.names), "column")),
		Remedy: "a value with a separator in it needs quotes around it; or the line was cut off"}
}

// take returns the next line, from the read-ahead buffer or the file.
func (l *grid) take() (r line, err error) {
	switch {
	case len(l.head) > 0:
		r, l.head = l.head[0], l.head[1:]
	case l.ended:
		err = io.EOF
	default:
		r, err = l.from.next()
	}
	return r, err
}

// remark reports whether a line may be a footer: a total, or a single text in a table of several columns.
func (l *grid) remark(r line) bool {
	if len(l.names) == 1 {
		return strings.HasPrefix(r.cells[0], "```")
	}
	return totalCell.MatchString(strings.TrimSpace(r.cells[0])) && r.filled() < len(l.names) || r.filled() == 1 && len(l.names) > 2 && len(r.cells[0]) > 0 && (len(r.cells) == 1 || l.ragged)
}

// close adds notes about skipped footers and repeated headers.
func (l *grid) close() {
	for _, r := range l.held {
		if !strings.HasPrefix(r.cells[0], "```") {
			l.notes = append(l.notes, fmt.Sprintf("Line %d (%s) is a footer, and is skipped.", r.number, clip(strings.Trim(strings.Join(r.cells, ", "), ", "))))
		}
	}
	if l.repeated > 0 {
		l.notes = append(l.notes, fmt.Sprintf("%s the header, and %s skipped.", plural(l.repeated, "line")+map[bool]string{true: " repeats", false: " repeat"}[l.repeated == 1], are(l.repeated)))
	}
}

func plural(n int, noun string) string { return strconv.Itoa(n) + " " + humanize.Plural(n, noun) }

func are(n int) string {
	if n == 1 {
		return "is"
	}
	return "are"
}
