package tablefile

import (
	"cmp"
	"context"
	"io"
	"regexp"
	"strconv"
	"time"

	"github.com/xuri/excelize/v2"

	"hone/dataset/files/tabletext"
	"hone/internal/cleanup"
	"hone/internal/humanize"
	"hone/internal/invalid"
)

// loadWorkbook loads one sheet of the Excel workbook at path into a DuckDB table, whose name is part. name is the
// file's display name, and an empty sheet means the first.
func (f *TableFile) loadWorkbook(ctx context.Context, part, path, name, sheet string) (err error) {
	// Formatted values are used only to detect dates, and this pattern is easy to detect.
	book, err := excelize.OpenFile(path, excelize.Options{
		ShortDatePattern:  "yyyy-mm-dd",
		TmpDir:            f.dir,
		UnzipXMLSizeLimit: 64 << 20,
		UnzipSizeLimit:    64 << 30,
	})
	if err != nil {
		return invalid.Errorf(name, "cannot be read as an Excel workbook: %s", err).
			WithRemedy("save the sheet as CSV UTF-8")
	}
	defer cleanup.Join(&err, book.Close)

	sheets := book.GetSheetList()
	if len(sheets) == 0 {
		return invalid.Errorf(name, "the workbook has no sheet")
	}

	if sheet == "" {
		sheet = sheets[0]
		if len(sheets) > 1 {
			f.notef("Reading the sheet %q of %s; --sheet selects another: %s.", sheet, name, humanize.List(sheets[1:]))
		}
	} else if index, err := book.GetSheetIndex(sheet); err != nil || index < 0 {
		return invalid.Errorf("--sheet", "there is no sheet %q", sheet).
			WithRemedy("the sheets are %s", humanize.List(sheets))
	}

	lines, err := newSheetLines(book, sheet)
	if err != nil {
		return err
	}
	defer cleanup.Join(&err, lines.rows.Close)

	lines.merges, err = mergesOf(book, path, sheet)
	if err != nil {
		return err
	}
	f.workbook = true
	return f.loadLines(ctx, part, name, lines, true /* ragged */) // a sheet's rows may be shorter than its header
}

// sheetLines reads the rows of a sheet. A workbook stores dates as numbers, and only the cell format identifies them.
type sheetLines struct {
	rows   *excelize.Rows
	number int // of the row that was read last, from 1
	merges merges
	// dates and booleans are the sets of columns that detectFormats found to hold such values.
	dates    map[int]bool
	booleans map[int]bool
	// since1904 is set if the workbook uses the 1904 date system of old Macs.
	since1904 bool
}

// formattedDate matches the start of a date or time as a sheet displays it. Its four alternatives match, for example,
// 2026-12-01, 8:30, 1-Dec and Dec 2026.
var formattedDate = regexp.MustCompile(
	`^\d{1,4}[-/. ][\p{L}\d]{1,9}\.?[-/., ]|^\d{1,2}:\d{2}|^\d{1,2}[-/ ]?\p{L}{3,9}\b|^\p{L}{3,9}[-,. ]+\d{1,4}\b`)

func newSheetLines(book *excelize.File, sheet string) (*sheetLines, error) {
	b := &sheetLines{dates: make(map[int]bool), booleans: make(map[int]bool)}
	if properties, err := book.GetWorkbookProps(); err == nil && properties.Date1904 != nil {
		b.since1904 = *properties.Date1904
	}
	if err := b.detectFormats(book, sheet); err != nil {
		return nil, err
	}
	var err error
	b.rows, err = book.Rows(sheet)
	return b, err
}

// detectFormats detects date and boolean columns by comparing the raw and formatted values of the first rows.
func (b *sheetLines) detectFormats(book *excelize.File, sheet string) (err error) {
	rawRows, err := book.Rows(sheet)
	if err != nil {
		return err
	}
	defer cleanup.Join(&err, rawRows.Close)

	formattedRows, err := book.Rows(sheet)
	if err != nil {
		return err
	}
	defer cleanup.Join(&err, formattedRows.Close)

	for range tabletext.HeadLines {
		if !rawRows.Next() || !formattedRows.Next() {
			break
		}

		raw, err := rawRows.Columns(excelize.Options{RawCellValue: true})
		if err != nil {
			return err
		}
		formatted, err := formattedRows.Columns()
		if err != nil {
			return err
		}

		for i := range min(len(raw), len(formatted)) {
			// Dates and booleans are stored as numbers, which the cell format displays differently.
			if raw[i] == formatted[i] {
				continue
			}
			if _, err := strconv.ParseFloat(raw[i], 64); err != nil {
				continue
			}

			switch {
			case formatted[i] == "TRUE" || formatted[i] == "FALSE":
				b.booleans[i] = true
			case formattedDate.MatchString(formatted[i]):
				// It is a date only if it is not displayed as a number.
				if _, err := strconv.ParseFloat(formatted[i], 64); err != nil {
					b.dates[i] = true
				}
			}
		}
	}

	return nil
}

// Next returns the next row, with its dates and booleans as text and its merged cells filled in, or io.EOF.
func (b *sheetLines) Next() (tabletext.Line, error) {
	if !b.rows.Next() {
		return tabletext.Line{}, cmp.Or(b.rows.Error(), io.EOF)
	}

	cells, err := b.rows.Columns(excelize.Options{RawCellValue: true})
	if err != nil {
		return tabletext.Line{}, err
	}

	b.number++
	for i, c := range cells {
		switch {
		case b.booleans[i] && c == "1":
			cells[i] = "true"
		case b.booleans[i] && c == "0":
			cells[i] = "false"
		case b.dates[i]:
			cells[i] = b.formatDate(c)
		}
	}
	return tabletext.Line{Cells: b.merges.fill(b.number, cells), Number: b.number}, nil
}

// formatDate formats a serial day number as a date, a date and time, or only a time of day if it is below 1.
func (b *sheetLines) formatDate(cell string) string {
	days, err := strconv.ParseFloat(cell, 64)
	if err != nil {
		return cell
	}

	at, err := excelize.ExcelDateToTime(days, b.since1904)
	if err != nil {
		return cell
	}

	at = at.Round(time.Second)
	switch {
	case days < 1:
		return at.Format(time.TimeOnly)
	case at.Equal(at.Truncate(24 * time.Hour)):
		return at.Format(time.DateOnly)
	}
	return at.Format(time.DateTime)
}
