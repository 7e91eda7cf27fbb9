package ingest

import (
	"encoding/csv"
	"errors"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"hone/internal/humanize"
	"hone/internal/spreadsheet"
	"hone/internal/usertext"
	"hone/loop"
	"hone/loop/space"
)

// cellBytes is what the CSV reader allocates for a cell, which may be a single comma.
const cellBytes = 64

// maxColumns far exceeds the number of fields, factors and metrics that a row can have.
const maxColumns = 1 << 14

// decodeCSV reads a header line and then one row per line. An empty cell is a missing value. It returns the reader's
// error, errTooManyRows, or a *malformedError.
func decodeCSV(r io.Reader, b *builder) error {
	// The CSV reader buffers a whole row, so limit the row's length, and charge for the worst case of a cell per byte.
	buffers := scratch{charge: b.charge}
	reserve := func(bytes int64) error { return buffers.reserve(bytes * cellBytes) }
	limit := &rowLimitReader{r: usertext.NewReader(r), onBuffered: reserve}
	reader := csv.NewReader(limit)
	reader.ReuseRecord = true
	names, err := reader.Read()
	if err == io.EOF {
		return nil // an empty body
	}
	if err != nil {
		return csvError(err, 1)
	}
	if len(names) > maxColumns {
		return malformedf(location(1, ""), "%d columns; at most %d are allowed", len(names), maxColumns)
	}

	names = slices.Clone(names) // the reader reuses its slice
	spreadsheet.UnescapeAll(names)

	binder := newColumnBinder(b, names)
	columns := make([]column, len(names))
	for i, name := range names {
		columns[i], _ = binder.resolve(name)
	}

	if !binder.checkRequired("true and false") {
		return nil // checkRequired has recorded the errors; every row would only repeat them
	}

	for line := 1; ; {
		limit.start = reader.InputOffset() // the length of the next row counts from here
		cells, err := reader.Read()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return csvError(err, line+1)
		}

		// Ask the reader for the line number: it skips blank lines, and a quoted cell can span several.
		line, _ = reader.FieldPos(0)
		if err := b.begin(line); err != nil {
			return err
		}

		for i, text := range cells {
			if text != "" {
				b.setCSVCell(&columns[i], spreadsheet.Unescape(text))
			}
		}
		b.end()
	}
}

// csvError turns a parse error into a *malformedError and returns other errors unchanged. line is the line after the
// last row read.
func csvError(err error, line int) error {
	if errors.Is(err, errLongRow) {
		return longRowError(line)
	}
	if errors.Is(err, usertext.ErrEncoding) {
		return malformedf("body", "%v", err)
	}
	if parseErr, ok := errors.AsType[*csv.ParseError](err); ok {
		return malformedf(location(parseErr.Line, ""), "not CSV: %v", parseErr.Err)
	}
	return err
}

// setCSVCell parses a cell of column c into the draft. A cell of the wrong type still counts as given, so that
// deriveCorrect does not also report the column correct as missing.
func (b *builder) setCSVCell(c *column, text string) {
	number, err := strconv.ParseFloat(text, 64)
	isNumber := err == nil || errors.Is(err, strconv.ErrRange)

	reportNot := func(wanted string) { b.addError(c.name, text, "%s is not %s", quote(text), wanted) }

	switch {
	case c.kind == factorKind:
		b.setCSVLevel(c.index, text, number, isNumber)
	case isNumber && math.IsNaN(number) && c.isNumeric(b):
	// Tables write a missing number as NaN.
	case isNumber && c.kind == metricKind:
		b.setMetric(c.index, number)
	case isNumber && c.kind == figureKind:
		b.addFigure(figure{name: c.name, value: number})
	case c.kind == metricKind, c.kind == figureKind:
		b.draft.hasThresholdMetric = true // counts as given
		reportNot("a number")
	case b.isNumeric(c.index):
		b.draft.raw[c.index] = loop.OutcomeValue{Number: number, Known: isNumber}
		if !isNumber {
			reportNot("a number")
		}
	case b.columns[c.index].Type == loop.OutcomeTruth:
		boolean, isBool := parseBool(text)
		b.draft.raw[c.index] = loop.OutcomeValue{Truth: boolean, Known: true} // counts as given
		if !isBool {
			reportNot("true or false")
		}
	default:
		// Reuse the previous row's string if it is equal. Otherwise copy the cell, which shares memory with its row.
		if last := b.lastStrings[c.index]; last == text {
			text = last
		} else {
			text = cloneString(text)
		}
		b.setString(c.index, text)
	}
}

// setCSVLevel sets a factor from a cell that holds a level's name, a number or a boolean.
func (b *builder) setCSVLevel(f int, text string, number float64, isNumber bool) {
	_, isLevelName := b.levels[f][text]
	boolean, isBool := parseBool(text)
	factorIsNumeric := b.space.Factors[f].Kind == space.Numeric

	// A level's name takes precedence over any other reading of the text.
	if !isLevelName {
		if isNumber && factorIsNumeric {
			if !math.IsNaN(number) { // NaN is a missing value
				b.setNumber(f, number)
			}
			return
		}

		if isNumber { // 3.0 is the class 3
			name := humanize.Decimal(number)
			if _, ok := b.levels[f][name]; ok {
				text = name
			}
		} else if isBool && b.setBool(f, boolean) { // the factor has a level for it, such as yes
			return
		}
	}
	b.setLevel(f, cloneString(text)) // reports an unknown name
}

// parseBool parses a boolean as tables write it.
func parseBool(text string) (boolean, known bool) {
	switch strings.ToLower(text) {
	case "true", "1":
		return true, true
	case "false", "0":
		return false, true
	}
	return false, false
}
