package tablefile

import (
	"fmt"
	"slices"
)

// lineRun is the start of a sequence of rows on consecutive lines.
type lineRun struct{ row, line int64 }

// lineIndex maps rows to line numbers in their file.
type lineIndex struct {
	runs []lineRun
	rows int64
}

// add records the line number of the next row.
func (p *lineIndex) add(line int) {
	p.rows++
	if n := len(p.runs); n == 0 || int64(line)-p.runs[n-1].line != p.rows-p.runs[n-1].row {
		p.runs = append(p.runs, lineRun{p.rows, int64(line)})
	}
}

// Position describes the position of a row, counted from 1, for the user: "line 7" in a text file or
// sheet, otherwise "row 6".
func (f *TableFile) Position(row int64) string {
	after, found := slices.BinarySearchFunc(f.lineNumbers.runs, row, func(r lineRun, row int64) int {
		return int(r.row - row)
	})
	if found {
		after++
	}
	if after == 0 {
		return fmt.Sprintf("row %d", row)
	}

	r := f.lineNumbers.runs[after-1]
	return fmt.Sprintf("line %d", r.line+row-r.row)
}
