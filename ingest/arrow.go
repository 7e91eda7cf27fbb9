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

	"hone/loop"
)

// decodeArrow reads an Arrow IPC stream with one column per row field, factor and metric. It returns the reader's
// error, errTooManyRows, or a *malformed. A panic in the Arrow library becomes a *malformed.
func decodeArrow(r io.Reader, b *builder) (err error) {
	// The library recovers from some panics itself and wraps the reader's error, so check for both a panic and a
	// wrapped error.
	e := &messageReader{r: r, maxRows: int64(b.maxRows), columns: len(b.members) + len(b.names) + len(b.metricSet.names) + 16,
		allocator: &limitedAllocator{left: b.unpacked(), take: b.take}, scratch: scratch{take: b.take}}
	defer func() {
		recovered := recover()
		switch {
		case e.allocator.err != nil:
			err = e.allocator.err
		case recovered != nil:
			err = e.malformed("not a valid Arrow IPC stream: %v", recovered)
		}
	}()
	reader, err := ipc.NewReaderFromMessageReader(e, ipc.WithAllocator(e.allocator))
	if err != nil {
		return e.translate(err)
	}
	defer reader.Release()
	columns := bind(reader.Schema(), b)
	if columns == nil {
		return nil // bind has recorded the errors; every row would only repeat them
	}
	for reader.Next() {
		if err := readBatch(reader.RecordBatch(), columns, b); err != nil {
			return err
		}
	}
	if err := reader.Err(); err != nil {
		return e.translate(err)
	}
	if !e.ended {
		return e.malformed("the stream has no end marker (close the writer)")
	}
	if n, err := io.Copy(io.Discard, r); err != nil {
		return err
	} else if n > 0 {
		return e.malformed("%d trailing bytes after the end of the stream", n)
	}
	return nil
}

// translate returns err if it wraps one of this package's errors, and otherwise a *malformed with the library's
// message.
func (e *messageReader) translate(err error) error {
	if _, ok := errors.AsType[*malformed](err); ok || errors.Is(err, errTooManyRows) || errors.Is(err, errTooLarge) || errors.Is(err, errBusy) || errors.Is(err, errMemoryLimit) {
		return err
	}
	if errors.Is(err, io.EOF) {
		return e.malformed("the stream has no schema")
	}
	return e.malformed("not a valid Arrow IPC stream: %v", err)
}

// column maps an input column to the index of a row field (member), a factor or a metric. The other two indexes are -1.
type column struct {
	name                   string
	member, factor, metric int
	// index marks a pandas index column, which is ignored.
	index bool
}

// indexColumn is the prefix of the name that pandas gives an unnamed index.
const indexColumn = "__index_level_"

// binding maps a table's columns to row fields, factors and metrics. It records a validation error for each unknown
// column and each missing required one.
type binding struct {
	b      *builder
	seen   map[string]bool
	judged bool // whether a metric with a failure threshold has a column
	broken bool
}

func (t *binding) wrong(name string, format string, args ...any) {
	t.b.mistakes.add("column "+shortName(name), nil, format, args...)
	t.broken = true
}

// column resolves a column name; known is false if it matches nothing.
func (t *binding) column(name string) (c column, known bool) {
	b := t.b
	c = column{name: name, member: -1, factor: -1, metric: -1}
	if f, ok := b.factors[name]; ok {
		c.factor = f
	} else if place, ok := b.metricSet.places[name]; ok {
		c.metric = place
		t.judged = t.judged || b.metricSet.all[place].Fail != nil
	} else if place, ok := b.members[name]; ok && place != b.scenarioAt {
		c.member = place
	} else {
		if t.broken = true; b.mistakes.unlisted() {
			return c, false
		}
		own := slices.DeleteFunc(b.memberNames(), func(s string) bool { return s == scenarioColumn })
		t.wrong(name, "%s", b.unknownColumn(name, slices.Concat(own, b.names), "a row field", fmt.Sprintf("a factor of space %q", b.space.Name)))
		return c, false
	}
	if t.seen[name] {
		t.wrong(name, "duplicate column")
	}
	t.seen[name] = true
	return c, true
}

// complete reports whether the columns are valid and include all required ones. booleans describes the values of the
// correct column, for messages.
func (t *binding) complete(booleans string) bool {
	b := t.b
	switch {
	case b.scored:
		for _, name := range []string{sampleColumn, scoreColumn} {
			if !t.seen[name] {
				t.wrong(name, "missing (scores have the columns sample and score)")
			}
		}
		return !t.broken
	case b.observed != nil:
	case t.seen[correctColumn] || t.judged:
	case len(b.metricSet.thresholded) > 0:
		t.wrong(correctColumn, "missing (a column of %s, or else one of numbers for %s)", booleans, strings.Join(b.metricSet.thresholded, " or "))
	default:
		t.wrong(correctColumn, "missing (a column of %s)", booleans)
	}
	if b.observed == nil && !t.seen[exampleColumn] && !t.seen[sampleColumn] {
		t.wrong(exampleColumn, "missing: rows name neither an example nor a sample (an example is your own name for the row, such as a file name or an ID)")
	}
	return !t.broken
}

// bind resolves the columns of a schema. If one is invalid or a required one is missing, it records validation errors
// and returns nil.
func bind(schema *arrow.Schema, b *builder) []column {
	columns := make([]column, schema.NumFields())
	t := binding{b: b, seen: map[string]bool{}}
	for i, field := range schema.Fields() {
		if strings.HasPrefix(field.Name, indexColumn) {
			columns[i].index = true
			continue
		}
		c, known := t.column(field.Name)
		if !known {
			continue
		}
		if allowed := c.typeMismatch(field.Type, b); allowed != "" && field.Type.ID() != arrow.NULL {
			t.wrong(field.Name, "the column has type %s; it must hold %s", field.Type, allowed)
		}
		columns[i] = c
	}
	if !t.complete("booleans") {
		return nil
	}
	return columns
}

// typeMismatch returns "" if the column accepts the type, and otherwise describes the accepted types.
func (c *column) typeMismatch(kind arrow.DataType, b *builder) (allowed string) {
	var fits bool
	switch {
	case c.factor >= 0 && b.space.Factors[c.factor].Kind == loop.Numeric:
		fits, allowed = isText(kind) || isNumber(kind), "numbers, or text with levels' names"
	case c.factor >= 0:
		fits, allowed = isText(kind) || isNumber(kind) || kind.ID() == arrow.BOOL, "text, a dictionary of text, numbers or booleans"
	case c.metric >= 0 || b.isNumeric(c.member):
		fits, allowed = isNumber(kind), "numbers"
	case b.columns[c.member].Type == loop.OutcomeTruth:
		fits, allowed = kind.ID() == arrow.BOOL, "booleans"
	case b.columns[c.member].Name == momentColumn:
		fits, allowed = isText(kind) || kind.ID() == arrow.TIMESTAMP || kind.ID() == arrow.DATE32, "times, days or text"
	default:
		fits, allowed = isText(kind) || arrow.IsInteger(kind.ID()), "text, a dictionary of text or whole numbers"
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
	return arrow.IsInteger(t.ID()) || arrow.IsFloating(t.ID()) || t.ID() == arrow.DECIMAL128 || t.ID() == arrow.DECIMAL256
}

// readBatch reads the rows of a batch.
func readBatch(batch arrow.RecordBatch, columns []column, b *builder) error {
	cells := make([]cells, len(columns))
	for i := range columns {
		if columns[i].index {
			cells[i].null = func(int) bool { return true }
			continue
		}
		a := batch.Column(i)
		if int64(a.Len()) != batch.NumRows() {
			return malformedf("column "+columns[i].name, "%d values in a batch of %d rows", a.Len(), batch.NumRows())
		}
		cells[i] = cellsOf(a)
	}
	if err := b.expect(int(batch.NumRows())); err != nil {
		return err
	}
	for i := range int(batch.NumRows()) {
		if err := b.begin(b.rows + 1); err != nil {
			return err
		}
		for j := range columns {
			if c := &cells[j]; !c.null(i) {
				b.cell(&columns[j], c, i)
			}
		}
		b.end()
	}
	return nil
}

// cell puts the value of column col in row i into the draft.
func (b *builder) cell(col *column, c *cells, i int) {
	switch {
	case col.factor >= 0 && c.text != nil:
		b.text(col.factor, c.text(i))
	case col.factor >= 0 && c.truth != nil:
		if truth := c.truth(i); !b.setBool(col.factor, truth) {
			b.text(col.factor, strconv.FormatBool(truth))
		}
	case col.factor >= 0:
		b.number(col.factor, c.number(i))
	case col.metric >= 0:
		b.metric(col.metric, c.number(i))
	case c.truth != nil:
		b.draft.raw[col.member] = loop.OutcomeValue{Truth: c.truth(i), Known: true}
	case c.number != nil && b.isNumeric(col.member):
		b.draft.raw[col.member] = loop.OutcomeValue{Number: c.number(i), Known: true}
	case c.number != nil: // such as an image ID
		b.setString(col.member, c.id(i))
	default:
		text := c.text(i)
		if last := b.texts[col.member]; last == text {
			text = last
		} else if !c.kept {
			text = keep(text)
		}
		if text == "" {
			b.mistake(col.name, "", "empty (null where there is none)")
		}
		b.setString(col.member, text)
	}
}

// keep copies a string that aliases the batch's memory. A string too long for any column is not copied: its row is
// rejected before the batch is released.
func keep(text string) string {
	if len(text) > loop.MaxURI {
		return text
	}
	return strings.Clone(text)
}

// cells reads the values of an array. Only the accessor for the array's type is set: text, number or truth.
type cells struct {
	null   func(int) bool
	text   func(int) string
	number func(int) float64
	id     func(int) string // formats a number without losing digits
	truth  func(int) bool
	// kept means that the strings are already copies: dictionary values are copied once for all rows.
	kept bool
}

func cellsOf(a arrow.Array) cells {
	switch a := a.(type) {
	case *array.Null:
		return cells{null: func(int) bool { return true }}
	case *array.Boolean:
		return cells{null: a.IsNull, truth: a.Value}
	case *array.Dictionary:
		values := cellsOf(a.Dictionary())
		copies := make(map[int]string)
		return cells{
			kept: true,
			null: func(i int) bool { return a.IsNull(i) || values.null(a.GetValueIndex(i)) },
			text: func(i int) string {
				at := a.GetValueIndex(i)
				text, ok := copies[at]
				if !ok {
					text = keep(values.text(at))
					copies[at] = text
				}
				return text
			},
		}
	case *array.Timestamp:
		unit := a.DataType().(*arrow.TimestampType).Unit
		return cells{null: a.IsNull, text: func(i int) string { return a.Value(i).ToTime(unit).UTC().Format(time.RFC3339Nano) }}
	case *array.Date32:
		return cells{null: a.IsNull, text: func(i int) string { return a.Value(i).ToTime().Format(time.DateOnly) }}
	case array.StringLike:
		return cells{null: a.IsNull, text: a.Value}
	case *array.Float16:
		return cells{null: a.IsNull, number: func(i int) float64 { return float64(a.Value(i).Float32()) }}
	case *array.Decimal128:
		scale := a.DataType().(*arrow.Decimal128Type).Scale
		return cells{null: a.IsNull, number: func(i int) float64 { return a.Value(i).ToFloat64(scale) }}
	case *array.Decimal256:
		scale := a.DataType().(*arrow.Decimal256Type).Scale
		return cells{null: a.IsNull, number: func(i int) float64 { return a.Value(i).ToFloat64(scale) }}
	case *array.Float32:
		return numbers(a, a.Float32Values())
	case *array.Float64:
		return numbers(a, a.Float64Values())
	case *array.Int8:
		return numbers(a, a.Int8Values())
	case *array.Int16:
		return numbers(a, a.Int16Values())
	case *array.Int32:
		return numbers(a, a.Int32Values())
	case *array.Int64:
		return numbers(a, a.Int64Values())
	case *array.Uint8:
		return numbers(a, a.Uint8Values())
	case *array.Uint16:
		return numbers(a, a.Uint16Values())
	case *array.Uint32:
		return numbers(a, a.Uint32Values())
	case *array.Uint64:
		return numbers(a, a.Uint64Values())
	}
	panic(fmt.Sprintf("a column of type %s", a.DataType())) // bind rejects all other types
}

func numbers[T int8 | int16 | int32 | int64 | uint8 | uint16 | uint32 | uint64 | float32 | float64](a arrow.Array, values []T) cells {
	return cells{null: a.IsNull, number: func(i int) float64 { return float64(values[i]) }, id: a.ValueStr}
}
