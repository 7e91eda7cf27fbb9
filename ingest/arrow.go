package ingest

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// This file decodes Arrow tables into a builder. A row has row fields (the built-in columns, such as example and
// correct), factors and metrics. The decoder fills in the builder's draft, its current row, between begin and end.

// decodeArrow reads an Arrow IPC stream with one column per row field, factor and metric. It returns the reader's
// error, errTooManyRows, or a *malformedError. A panic in the Arrow library becomes a *malformedError.
func decodeArrow(r io.Reader, b *builder) (err error) {
	// A valid stream has at most one column per field, factor and metric. The others may be figures.
	messages := &messageReader{
		r:          r,
		maxRows:    int64(b.maxRows),
		maxColumns: len(b.fields) + len(b.factorNames) + len(b.metricSet.names) + maxFigures,
		allocator:  &limitedAllocator{budget: b.maxDecompressed(), charge: b.charge},
		scratch:    scratch{charge: b.charge},
	}

	// The library recovers from some panics itself and wraps the cause, so check the allocator even without a panic.
	defer func() {
		recovered := recover()
		switch {
		case messages.allocator.err != nil:
			err = messages.allocator.err
		case recovered != nil:
			err = messages.malformed("not a valid Arrow IPC stream: %v", recovered)
		}
	}()

	reader, err := ipc.NewReaderFromMessageReader(messages, ipc.WithAllocator(messages.allocator))
	if err != nil {
		return messages.translateError(err)
	}
	defer reader.Release()

	columns := bindSchema(reader.Schema(), b)
	if columns == nil {
		return nil // bindSchema has recorded the errors; every row would only repeat them
	}

	for reader.Next() {
		if err := readBatch(reader.RecordBatch(), columns, b); err != nil {
			return err
		}
	}

	if err := reader.Err(); err != nil {
		return messages.translateError(err)
	}
	if !messages.ended {
		return messages.malformed("the stream has no end marker (close the writer)")
	}

	if n, err := io.Copy(io.Discard, r); err != nil {
		return err
	} else if n > 0 {
		return messages.malformed("%d trailing bytes after the end of the stream", n)
	}
	return nil
}

// translateError returns err if it wraps one of this package's errors, and otherwise a *malformedError with the
// library's message.
func (m *messageReader) translateError(err error) error {
	_, isMalformed := errors.AsType[*malformedError](err)
	if isMalformed || errors.Is(err, errTooManyRows) || errors.Is(err, errTooLarge) ||
		errors.Is(err, errBusy) || errors.Is(err, errMemoryLimit) {
		return err
	}
	if errors.Is(err, io.EOF) {
		return m.malformed("the stream has no schema")
	}
	return m.malformed("not a valid Arrow IPC stream: %v", err)
}

// column says where the cells of an input column go.
type column struct {
	name string
	kind columnKind
	// index is that of the factor in the space, of the metric in metricSet.all, or of the field in builder.columns.
	index int
}

type columnKind int

const (
	ignoredKind columnKind = iota // the index column of pandas, or an unknown column
	fieldKind
	factorKind
	metricKind
	figureKind
)

// indexColumnPrefix is the prefix of the name that pandas gives an unnamed index.
const indexColumnPrefix = "__index_level_"

// columnBinder maps a table's columns to row fields, factors and metrics. It records a validation error for each
// unknown column and each missing required one.
type columnBinder struct {
	b                  *builder
	seen               map[string]bool
	hasThresholdMetric bool // whether a metric with a failure threshold has a column
	hasFigures         bool // whether the rows are the figures of epochs, so that a column may have any name
	invalid            bool
}

func newColumnBinder(b *builder, names []string) *columnBinder {
	return &columnBinder{b: b, seen: map[string]bool{}, hasFigures: b.hasFigureColumns(names)}
}

func (cb *columnBinder) addError(name string, format string, args ...any) {
	cb.b.errs.add("column "+shortName(name), nil, format, args...)
	cb.invalid = true
}

// resolve looks up a column name; known is false if it matches nothing.
func (cb *columnBinder) resolve(name string) (c column, known bool) {
	b := cb.b

	if f, ok := b.factors[name]; ok {
		c = column{name, factorKind, f}
	} else if index, ok := b.metricSet.indexOf[name]; ok {
		c = column{name, metricKind, index}
		cb.hasThresholdMetric = cb.hasThresholdMetric || b.metricSet.all[index].Fail != nil
	} else if index, ok := b.fields[name]; ok && index != b.scenarioIndex {
		c = column{name, fieldKind, index} // a table has a column per factor, and so no scenario object
	} else if cb.hasFigures {
		c = column{name: name, kind: figureKind}
	} else {
		cb.invalid = true
		if b.errs.countIfFull() { // the error will not be listed, so skip the costly suggestion
			return c, false
		}
		fieldNames := slices.DeleteFunc(b.fieldNames(), func(s string) bool { return s == scenarioColumn })
		cb.addError(name, "%s", b.unknownColumn(name, fieldNames))
		return c, false
	}

	if cb.seen[name] {
		cb.addError(name, "duplicate column")
	}
	cb.seen[name] = true
	return c, true
}

// checkRequired reports whether the columns are valid and include all required ones. booleanDescription names the
// values of the correct column, for messages.
func (cb *columnBinder) checkRequired(booleanDescription string) bool {
	b := cb.b
	switch {
	case b.isScores:
		for _, name := range []string{sampleColumn, scoreColumn} {
			if !cb.seen[name] {
				cb.addError(name, "missing (scores have the columns sample and score)")
			}
		}
	case b.isObservations(), cb.hasFigures: // no column is required
	case b.metricSet.criterion != nil: // what is required depends on the row
	default:
		cb.checkOutcomeColumns(booleanDescription)
	}
	return !cb.invalid
}

// checkOutcomeColumns requires a column that tells how each row did, and one that names the row.
func (cb *columnBinder) checkOutcomeColumns(booleanDescription string) {
	b := cb.b
	switch {
	case cb.seen[correctColumn] || cb.hasThresholdMetric: // these decide whether a row is correct
	case cb.seen["reward"] || cb.seen["unseen"]: // such rows may be unjudged; deriveCorrect checks each
	case len(b.metricSet.thresholded) > 0:
		cb.addError(correctColumn, "missing (a column of %s, or else one of numbers for %s)",
			booleanDescription, strings.Join(b.metricSet.thresholded, " or "))
	case cb.seen[predictionColumn] && !b.space.HasColumn(predictionColumn): // it is compared with the label
	default:
		cb.addError(correctColumn, "missing (a column of %s)", booleanDescription)
	}

	if !cb.seen[exampleColumn] && !cb.seen[sampleColumn] {
		cb.addError(exampleColumn,
			"missing: rows name neither an example nor a sample "+exampleHint)
	}
}

// bindSchema resolves the columns of a schema. If one is invalid or a required one is missing, it records validation
// errors and returns nil.
func bindSchema(schema *arrow.Schema, b *builder) []column {
	columns := make([]column, schema.NumFields())
	binder := newColumnBinder(b, lists.Map(schema.Fields(), func(f arrow.Field) string { return f.Name }))
	for i, field := range schema.Fields() {
		if strings.HasPrefix(field.Name, indexColumnPrefix) {
			continue
		}

		c, known := binder.resolve(field.Name)
		if !known {
			continue
		}
		// A column of the type null has no values, so it fits anywhere.
		if allowed := c.typeMismatch(field.Type, b); allowed != "" && field.Type.ID() != arrow.NULL {
			binder.addError(field.Name, "the column has type %s; it must hold %s", field.Type, allowed)
		}
		columns[i] = c
	}

	if !binder.checkRequired("booleans") {
		return nil
	}
	return columns
}

// isNumeric reports whether a column that is no factor holds numbers.
func (c *column) isNumeric(b *builder) bool {
	return c.kind == metricKind || c.kind == figureKind || b.isNumeric(c.index)
}

// typeMismatch returns "" if the column accepts the type, and otherwise describes the accepted types.
func (c *column) typeMismatch(kind arrow.DataType, b *builder) (allowed string) {
	var fits bool
	switch {
	case c.kind == factorKind && b.space.Factors[c.index].Kind == space.Numeric:
		fits = isText(kind) || isNumber(kind)
		allowed = "numbers, or text with levels' names"
	case c.kind == factorKind, c.kind == fieldKind && b.isClass(c.index):
		fits = isText(kind) || isNumber(kind) || kind.ID() == arrow.BOOL
		allowed = "text, a dictionary of text, numbers or booleans"
	case c.isNumeric(b):
		fits = isNumber(kind)
		allowed = "numbers"
	case b.columns[c.index].Type == loop.OutcomeTruth:
		fits = kind.ID() == arrow.BOOL
		allowed = "booleans"
	case b.columns[c.index].Name == observedAtColumn, b.columns[c.index].Name == capturedAtColumn:
		fits = isText(kind) || kind.ID() == arrow.TIMESTAMP || kind.ID() == arrow.DATE32 || kind.ID() == arrow.DATE64
		allowed = "times, days or text"
	default:
		fits = isText(kind) || arrow.IsInteger(kind.ID())
		allowed = "text, a dictionary of text or whole numbers"
	}

	if fits {
		return ""
	}
	return allowed
}

func isText(t arrow.DataType) bool {
	if d, ok := t.(*arrow.DictionaryType); ok {
		t = d.ValueType
	}
	return t.ID() == arrow.STRING || t.ID() == arrow.LARGE_STRING || t.ID() == arrow.STRING_VIEW
}

func isNumber(t arrow.DataType) bool {
	return arrow.IsInteger(t.ID()) || arrow.IsFloating(t.ID()) ||
		t.ID() == arrow.DECIMAL128 || t.ID() == arrow.DECIMAL256
}

// readBatch reads the rows of a batch.
func readBatch(batch arrow.RecordBatch, columns []column, b *builder) error {
	readers := make([]cellReader, len(columns))
	for i := range columns {
		if columns[i].kind == ignoredKind {
			readers[i].null = func(int) bool { return true } // so that no cell is read
			continue
		}
		values := batch.Column(i)
		if int64(values.Len()) != batch.NumRows() {
			return malformedf("column "+columns[i].name, "%d values in a batch of %d rows",
				values.Len(), batch.NumRows())
		}
		readers[i] = newCellReader(values)
	}

	if err := b.preallocate(int(batch.NumRows())); err != nil {
		return err
	}

	for i := range int(batch.NumRows()) {
		if err := b.begin(b.rowNumber + 1); err != nil {
			return err
		}
		for col := range columns {
			if reader := &readers[col]; !reader.null(i) {
				b.setCell(&columns[col], reader, i)
			}
		}
		b.end()
	}
	return nil
}

// setCell puts the value of column col in the given row into the draft. Which of the reader's accessors is set tells
// the column's type, which typeMismatch has accepted.
func (b *builder) setCell(col *column, cells *cellReader, row int) {
	switch {
	case col.kind == fieldKind:
		b.setFieldCell(col, cells, row)
	case col.kind == metricKind:
		b.setMetric(col.index, cells.number(row))
	case col.kind == figureKind:
		b.addFigure(figure{name: col.name, value: cells.number(row)})

	// The column is a factor.
	case cells.text != nil:
		b.setLevel(col.index, cells.text(row))
	case cells.boolean != nil:
		if boolean := cells.boolean(row); !b.setBool(col.index, boolean) {
			b.setLevel(col.index, strconv.FormatBool(boolean))
		}
	default:
		b.setNumber(col.index, cells.number(row))
	}
}

// setFieldCell is setCell for a row field. A class (a label or a prediction) is stored as text, whatever its type.
func (b *builder) setFieldCell(col *column, cells *cellReader, row int) {
	switch {
	case cells.boolean != nil && b.isClass(col.index):
		b.setString(col.index, strconv.FormatBool(cells.boolean(row)))
	case cells.number != nil && !cells.integer && b.isClass(col.index):
		b.setClassNumber(col.index, cells.number(row))
	case cells.boolean != nil:
		b.draft.raw[col.index] = loop.OutcomeValue{Truth: cells.boolean(row), Known: true}
	case cells.number != nil && b.isNumeric(col.index):
		b.draft.raw[col.index] = loop.OutcomeValue{Number: cells.number(row), Known: true}
	case cells.number != nil: // an integer as text, such as an image ID: typeMismatch admits no other number
		b.setString(col.index, cells.id(row))
	default:
		// Reuse the previous row's string if it is equal. Otherwise copy the text out of the batch's memory.
		text := cells.text(row)
		if last := b.lastStrings[col.index]; last == text {
			text = last
		} else if !cells.cloned {
			text = cloneString(text)
		}
		if text == "" {
			b.addError(col.name, "", "empty (null where there is none)")
		}
		b.setString(col.index, text)
	}
}

// cloneString copies a string that aliases the batch's memory. A string too long for any column is not copied: its row
// is rejected before the batch is released.
func cloneString(text string) string {
	if len(text) > loop.MaxURI {
		return text
	}
	return strings.Clone(text)
}

// cellReader reads the values of an array. Only the accessor for the array's type is set: text, number or boolean.
type cellReader struct {
	null    func(int) bool
	text    func(int) string
	number  func(int) float64
	id      func(int) string // formats an integer without losing digits
	boolean func(int) bool
	// cloned means that the strings are already copies: dictionary values are copied once for all rows.
	cloned bool
	// integer means that the array has an integer type.
	integer bool
}

// newCellReader returns the reader for an array's type. Timestamps and dates are read as text.
func newCellReader(a arrow.Array) cellReader {
	switch a := a.(type) {
	case *array.Null:
		return cellReader{null: func(int) bool { return true }}
	case *array.Boolean:
		return cellReader{null: a.IsNull, boolean: a.Value}
	case *array.Dictionary:
		// Copy each dictionary value out of the batch's memory when a row first uses it.
		values := newCellReader(a.Dictionary())
		copies := make(map[int]string)
		return cellReader{
			cloned: true,
			null:   func(i int) bool { return a.IsNull(i) || values.null(a.GetValueIndex(i)) },
			text: func(i int) string {
				index := a.GetValueIndex(i)
				text, ok := copies[index]
				if !ok {
					text = cloneString(values.text(index))
					copies[index] = text
				}
				return text
			},
		}
	case *array.Timestamp:
		unit := a.DataType().(*arrow.TimestampType).Unit
		return cellReader{
			null: a.IsNull,
			text: func(i int) string { return a.Value(i).ToTime(unit).UTC().Format(time.RFC3339Nano) },
		}
	case *array.Date32:
		return cellReader{null: a.IsNull, text: func(i int) string { return a.Value(i).ToTime().Format(time.DateOnly) }}
	case *array.Date64:
		return cellReader{null: a.IsNull, text: func(i int) string { return a.Value(i).ToTime().Format(time.DateOnly) }}
	case array.StringLike:
		return cellReader{null: a.IsNull, text: a.Value}
	case *array.Float16:
		return cellReader{null: a.IsNull, number: func(i int) float64 { return float64(a.Value(i).Float32()) }}
	case *array.Decimal128:
		scale := a.DataType().(*arrow.Decimal128Type).Scale
		return cellReader{null: a.IsNull, number: func(i int) float64 { return a.Value(i).ToFloat64(scale) }}
	case *array.Decimal256:
		scale := a.DataType().(*arrow.Decimal256Type).Scale
		return cellReader{null: a.IsNull, number: func(i int) float64 { return a.Value(i).ToFloat64(scale) }}
	case *array.Float32:
		return numberReader(a, a.Float32Values())
	case *array.Float64:
		return numberReader(a, a.Float64Values())
	case *array.Int8:
		return numberReader(a, a.Int8Values())
	case *array.Int16:
		return numberReader(a, a.Int16Values())
	case *array.Int32:
		return numberReader(a, a.Int32Values())
	case *array.Int64:
		return numberReader(a, a.Int64Values())
	case *array.Uint8:
		return numberReader(a, a.Uint8Values())
	case *array.Uint16:
		return numberReader(a, a.Uint16Values())
	case *array.Uint32:
		return numberReader(a, a.Uint32Values())
	case *array.Uint64:
		return numberReader(a, a.Uint64Values())
	}
	panic(fmt.Sprintf("a column of type %s", a.DataType())) // bindSchema rejects all other types
}

// numberReader returns the reader for an array of primitive numbers, given the array's values.
func numberReader[T int8 | int16 | int32 | int64 | uint8 | uint16 | uint32 | uint64 | float32 | float64](
	a arrow.Array, values []T,
) cellReader {
	return cellReader{
		null:    a.IsNull,
		number:  func(i int) float64 { return float64(values[i]) },
		id:      a.ValueStr,
		integer: arrow.IsInteger(a.DataType().ID()),
	}
}
