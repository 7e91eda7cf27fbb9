//go:build duckdb_arrow && cgo

package tablefile

import (
	"fmt"
	"slices"
	"strings"
)

// joinHeaders replaces a header of several lines by one line. pandas writes such a header for
// a MultiIndex of columns, and people do with merged cells:
//
//	      , train, train, test, test      each group's name, repeated
//	      , acc,   loss,  acc,  loss      the names within the groups
//	light ,      ,      ,     ,           pandas: the names of the index
//
// Columns are then called train.acc and so on, or by the lower names if these are unique.
func (l *grid) joinHeaders() {
	for at := 0; at < titleLines && at+2 < len(l.head); at++ {
		upper, lower := l.head[at], l.head[at+1]
		if slices.ContainsFunc(lower.cells, isValue) {
			return
		}
		if !groups(upper, lower) || !slices.ContainsFunc(l.head[at+2:min(at+6, len(l.head))], func(r line) bool { return slices.ContainsFunc(r.cells, isValue) }) {
			continue
		}
		// The first line that has a value must follow the header, or these are rows of text.
		last := at + 1
		for last < at+3 && last+2 < len(l.head) && !slices.ContainsFunc(l.head[last+1].cells, isValue) {
			last++
		}
		names := make([]string, max(len(upper.cells), len(lower.cells)))
		lines := l.head[at : last+1]
		index := lines[len(lines)-1]
		if len(lines) > 2 && index.filled() < len(names) && index.cell(len(names)-1) == "" {
			lines = lines[:len(lines)-1]
		} else {
			index = line{}
		}
		for i := range names {
			if names[i] = index.cell(i); names[i] == "" {
				names[i] = joinedName(lines, i)
			}
		}
		l.notes = append(l.notes, fmt.Sprintf("Lines %d to %d together name the columns.", upper.number, l.head[last].number))
		l.head = slices.Replace(l.head, at, last+1, line{names, lower.number})
		return
	}
}

// cell returns cell i, trimmed, or "" beyond the end of the line.
func (l line) cell(i int) string {
	if i >= len(l.cells) {
		return ""
	}
	return strings.TrimSpace(l.cells[i])
}

func isValue(cell string) bool {
	cell = strings.TrimSpace(cell)
	return numberCell.MatchString(cell) || truthCell.MatchString(cell)
}

// groups reports whether the upper line repeats a name above different names of the lower one.
func groups(upper, lower line) bool {
	for i := 1; i < len(upper.cells); i++ {
		if upper.cell(i) != "" && upper.cell(i) == upper.cell(i-1) && lower.cell(i) != lower.cell(i-1) && lower.cell(i) != "" && lower.cell(i-1) != "" {
			return true
		}
	}
	return false
}

// joinedName returns a column's name in the last line if that is unique, and else its names in all
// lines, joined by dots.
func joinedName(lines []line, column int) string {
	last := lines[len(lines)-1]
	own := last.cell(column)
	same := func(cell string) bool { return strings.EqualFold(strings.TrimSpace(cell), own) }
	if own != "" && !slices.ContainsFunc(last.cells[:column], same) && !slices.ContainsFunc(last.cells[column+1:], same) {
		return own
	}
	var parts []string
	for _, r := range lines {
		if part := r.cell(column); part != "" && !slices.Contains(parts, part) {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, ".")
}
