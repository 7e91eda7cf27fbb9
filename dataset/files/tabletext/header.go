package tabletext

import (
	"slices"
	"strings"
)

// joinHeaders replaces a header of several lines by one line. pandas writes such a header for a MultiIndex of columns,
// and spreadsheets have one where header cells are merged:
//
//	      , train, train, test, test      each group's name, repeated
//	      , acc,   loss,  acc,  loss      the names within the groups
//	light ,      ,      ,     ,           pandas: the names of the index
//
// Columns are then called train.acc and so on, or by the lower names if these are unique.
//
// A title may precede the header, so each line down to firstFull, the first line that is full enough to be a header, is
// tried as the upper line. Anything below it may be data. A value is a number or a boolean, and marks a line as data.
func (g *Grid) joinHeaders(firstFull int) {
	for start := 0; start <= firstFull && start+2 < len(g.lookahead); start++ {
		upper := g.lookahead[start]
		lower := g.lookahead[start+1]
		if lower.hasValue() {
			return
		}
		if !isGroupHeader(upper, lower) {
			continue
		}

		// The header runs from start to last, and has at most four lines. At least one line stays after it.
		last := start + 1
		for last < start+3 && last+2 < len(g.lookahead) && continuesHeader(g.lookahead[last], g.lookahead[last+1]) {
			last++
		}
		if !namesValues(lower, g.lookahead[last+1:]) {
			return
		}

		names := make([]string, max(len(upper.Cells), len(lower.Cells)))
		lines := g.lookahead[start : last+1]

		// In a header of three or more lines, a last line that ends with an empty cell names pandas' index columns.
		index := lines[len(lines)-1]
		if len(lines) > 2 && index.Filled() < len(names) && index.cell(len(names)-1) == "" {
			lines = lines[:len(lines)-1]
		} else {
			index = Line{} // there is no such line: all its cells are empty
		}

		for i := range names {
			names[i] = index.cell(i)
			if names[i] == "" {
				names[i] = joinedName(lines, i)
			}
		}
		g.notef("Lines %d to %d together name the columns.", upper.Number, g.lookahead[last].Number)
		g.lookahead = slices.Replace(g.lookahead, start, last+1, Line{names, lower.Number})
		return
	}
}

// cell returns cell i, trimmed, or "" beyond the end of the line.
func (l Line) cell(i int) string {
	if i >= len(l.Cells) {
		return ""
	}
	return strings.TrimSpace(l.Cells[i])
}

// hasValue reports whether some cell is a value, which a header would not have.
func (l Line) hasValue() bool { return slices.ContainsFunc(l.Cells, isValue) }

// isValue reports whether a cell is a number, in any notation, or a boolean.
func isValue(cell string) bool {
	cell = strings.TrimSpace(cell)
	return numberCell.MatchString(cell) || booleanCell.MatchString(cell)
}

// isGroupHeader reports whether the upper line repeats a name above different names of the lower one.
func isGroupHeader(upper, lower Line) bool {
	for i := 1; i < len(upper.Cells); i++ {
		sameGroup := upper.cell(i) != "" && upper.cell(i) == upper.cell(i-1)
		differentNames := lower.cell(i) != lower.cell(i-1) && lower.cell(i) != "" && lower.cell(i-1) != ""
		if sameGroup && differentNames {
			return true
		}
	}
	return false
}

// continuesHeader reports whether the next line belongs to the same header as the previous one: it divides that line's
// groups further, is empty above the rows' names, or ends with an empty cell as pandas' names of the index do.
func continuesHeader(previous, next Line) bool {
	mayNameIndex := next.cell(len(previous.Cells)-1) == ""
	return !next.hasValue() && (isGroupHeader(previous, next) || next.cell(0) == "" || mayNameIndex)
}

// namesValues reports whether a line has a name above some column of values. If not, it may be a row of text.
func namesValues(names Line, rows []Line) bool {
	for i := range names.Cells {
		if !slices.Contains(MissingMarkers, names.cell(i)) && isValueColumn(names, rows, i) {
			return true
		}
	}
	return false
}

// isValueColumn reports whether the column below a line's cell has values, apart from missing ones and a few stray
// words. A word of the cell's length suggests that the cell is data too, as where letters and digits are classes.
func isValueColumn(above Line, rows []Line, column int) bool {
	var values, words int
	for _, row := range rows {
		switch cell := row.cell(column); {
		case isValue(cell):
			values++
		case slices.Contains(MissingMarkers, cell):
		case len(cell) == len(above.cell(column)):
			return false
		default:
			words++
		}
	}
	return values > 2*words
}

// joinedName returns a column's name in the last line if that is unique, and else its names in all
// lines, joined by dots.
func joinedName(lines []Line, column int) string {
	last := lines[len(lines)-1]
	name := last.cell(column)
	same := func(cell string) bool { return strings.EqualFold(strings.TrimSpace(cell), name) }
	if name != "" && !slices.ContainsFunc(last.Cells[:column], same) &&
		!slices.ContainsFunc(last.Cells[column+1:], same) {
		return name
	}

	var parts []string
	for _, r := range lines {
		if part := r.cell(column); part != "" && !slices.Contains(parts, part) {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, ".")
}
