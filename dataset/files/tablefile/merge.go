package tablefile

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/xuri/excelize/v2"

	"hone/dataset/files/tabletext"
	"hone/internal/lists"
)

// mergedRange is a range of merged cells: rows from 1 and columns from 0, ends included. A
// workbook stores its value in the first cell only.
type mergedRange struct {
	top, bottom, left, right int
	value                    string
}

// merges copies the value of each merged range into all its cells, row by row.
type merges struct {
	// pending lists the ranges that begin below the current row, from the top, and active the ranges that cover that
	// row.
	pending, active []mergedRange
}

// mergesOf lists the merged ranges of a sheet.
func mergesOf(book *excelize.File, path, sheet string) (m merges, err error) {
	// The library loads the whole sheet to list them, so first check cheaply that there are any.
	if found, err := hasMerges(path); err != nil || !found {
		return m, err
	}

	ranges, err := book.GetMergeCells(sheet, true /* withoutValues */) // fill takes the values from the rows
	if err != nil {
		return m, err
	}

	for _, r := range ranges {
		left, top, err := excelize.CellNameToCoordinates(r.GetStartAxis())
		if err != nil {
			return m, err
		}
		right, bottom, err := excelize.CellNameToCoordinates(r.GetEndAxis())
		if err != nil {
			return m, err
		}
		m.pending = append(m.pending, mergedRange{top: top, bottom: bottom, left: left - 1, right: right - 1})
	}

	lists.SortBy(m.pending, func(r mergedRange) int { return r.top })
	return m, nil
}

// hasMerges reports whether any sheet of a workbook has merged cells. A workbook is a ZIP archive with an XML file for
// each sheet, in which each merged range is an element mergeCell.
func hasMerges(path string) (bool, error) {
	archive, err := zip.OpenReader(path)
	if err != nil {
		return false, err
	}
	defer archive.Close()

	for _, file := range archive.File {
		if !strings.Contains(strings.ToLower(file.Name), "sheet") {
			continue
		}

		r, err := file.Open()
		if err != nil {
			return false, err
		}

		found, err := streamContains(r, []byte("mergeCell "))
		err = errors.Join(err, r.Close())
		if found || err != nil {
			return found, err
		}
	}

	return false, nil
}

// streamContains reports whether word occurs in r, without holding all of r in memory.
func streamContains(r io.Reader, word []byte) (bool, error) {
	buffer := make([]byte, 256<<10)
	kept := 0
	for {
		n, err := io.ReadFull(r, buffer[kept:])
		if bytes.Contains(buffer[:kept+n], word) {
			return true, nil
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return false, nil
		}
		if err != nil {
			return false, err
		}

		// Keep the end of the buffer, in case the word spans two reads.
		kept = copy(buffer, buffer[len(buffer)-len(word):])
	}
}

// fill fills in the merged cells of the next row, whose number is row. A range that spans several columns from the
// first, and is the only content of its first row, is a title or a remark, and is left as it is.
func (m *merges) fill(row int, cells []string) []string {
	m.active = slices.DeleteFunc(m.active, func(r mergedRange) bool { return r.bottom < row })

	// Activate the ranges that begin in this row, each with the value of its first cell.
	alone := len(m.active) == 0 && tabletext.Line{Cells: cells}.Filled() == 1
	for ; len(m.pending) > 0 && m.pending[0].top <= row; m.pending = m.pending[1:] {
		r := m.pending[0]
		isTitle := alone && r.left == 0 && r.right > 0
		if !isTitle && r.left < len(cells) && cells[r.left] != "" {
			r.value = cells[r.left]
			m.active = append(m.active, r)
		}
	}

	for _, r := range m.active {
		cells = append(cells, make([]string, max(0, r.right+1-len(cells)))...)
		for i := r.left; i <= r.right; i++ {
			cells[i] = r.value
		}
	}
	return cells
}
