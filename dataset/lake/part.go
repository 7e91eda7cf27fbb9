package lake

import (
	"context"
	"fmt"
	"io"
	"math"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/sample"
	loopspace "hone/loop/space"
)

// This file encodes parts: Parquet files of rows about samples, verdicts or outcomes. A list of fields describes a
// part's columns (rows.go has the lists). writePart asks a callback for each row, and the callback writes one value per
// field, in order, through the methods of columns.

// rowGroupSize is the number of rows per Parquet row group. It matches DuckDB's, so that a scan can be split among
// threads.
const rowGroupSize = 122_880

// LevelSuffix ends the name of the column that holds the level of a numeric
// factor, beside the column of its concrete value.
const LevelSuffix = "__level"

// field is one column of a part. Strings are dictionary-encoded unless the field is plain, which suits digests and
// other strings that rarely repeat.
type field struct {
	name     string
	kind     arrow.DataType
	nullable bool
	plain    bool
	// noStats omits min/max statistics. Every row group is likely to contain all values of the column, so readers could
	// not use them to skip groups.
	noStats bool
}

// usesDictionary reports whether the column is dictionary-encoded.
func (f *field) usesDictionary() bool { return f.kind.ID() == arrow.STRING && !f.plain }

// These functions construct fields. digest is for any string that rarely repeats.

func text(name string) field    { return field{name: name, kind: arrow.BinaryTypes.String} }
func digest(name string) field  { return field{name: name, kind: arrow.BinaryTypes.String, plain: true} }
func int32s(name string) field  { return field{name: name, kind: arrow.PrimitiveTypes.Int32} }
func int64s(name string) field  { return field{name: name, kind: arrow.PrimitiveTypes.Int64} }
func doubles(name string) field { return field{name: name, kind: arrow.PrimitiveTypes.Float64} }

// orNull makes a field nullable.
func orNull(f field) field {
	f.nullable = true
	return f
}

// withFactors appends the space's columns, and then trailing. A categorical or ordinal factor has one column, its
// level's name; a numeric factor has its value and, in a second column, its level. A null level means unknown, and the
// string "absent" that a conditional factor does not apply to the sample. A missing value is null.
func withFactors(fields []field, space *loop.Space, trailing ...field) ([]field, error) {
	for _, c := range space.Columns() {
		name := loopspace.PartColumn(c.Name)
		if c.Kind == loopspace.Numeric {
			fields = append(fields, orNull(doubles(name)))
			name += LevelSuffix
		}
		fields = append(fields, field{name: name, kind: arrow.BinaryTypes.String, nullable: true, noStats: true})
	}

	fields = append(fields, trailing...)
	seen := make(map[string]bool, len(fields))
	for _, f := range fields {
		if seen[f.name] {
			return nil, invalid.Errorf("space", "space %q needs two columns called %q", space.Name, f.name).
				WithRemedy("rename the factor or metric")
		}
		seen[f.name] = true
	}
	return fields, nil
}

func schemaOf(fields []field) *arrow.Schema {
	columns := make([]arrow.Field, len(fields))
	for i, f := range fields {
		columns[i] = arrow.Field{Name: f.name, Type: f.kind, Nullable: f.nullable}
	}
	return arrow.NewSchema(columns, nil)
}

// columns buffers rows by column. Each write method appends to the next column of the current row.
type columns struct {
	fields []field
	// Each column uses one of these: dicts if it is dictionary-encoded, builders otherwise.
	dicts    []*dictBuilder
	builders []array.Builder
	// next is the column that the next call writes, and err the first invalid value's error.
	next int
	err  error
}

func newColumns(fields []field) *columns {
	c := &columns{
		fields:   fields,
		dicts:    make([]*dictBuilder, len(fields)),
		builders: make([]array.Builder, len(fields)),
	}

	for i := range fields {
		if fields[i].usesDictionary() {
			c.dicts[i] = newDictBuilder()
		} else {
			c.builders[i] = array.NewBuilder(memory.DefaultAllocator, fields[i].kind)
		}
	}
	return c
}

// nextBuilder returns the builder of the next column, and advances to the one after.
func (c *columns) nextBuilder() array.Builder {
	b := c.builders[c.next]
	c.next++
	return b
}

// text writes a string. Invalid UTF-8 becomes the row's error, because it would make the whole part unreadable to other
// programs.
func (c *columns) text(s string) {
	dict := c.dicts[c.next]
	if dict == nil {
		c.checkUTF8(s)
		b := c.nextBuilder().(*array.StringBuilder)
		reserveLikeFirst(b.BinaryBuilder, len(s))
		b.Append(s)
		return
	}

	isNew := dict.add(s)
	if isNew {
		c.checkUTF8(s)
	}
	c.next++
}

// level writes s, the name of a factor's level. code is the level's number.
func (c *columns) level(code int, s string) {
	isNew := c.dicts[c.next].level(code, s)
	if isNew {
		c.checkUTF8(s)
	}
	c.next++
}

// checkUTF8 records an error for the next column, unless s is valid or there is an earlier error.
func (c *columns) checkUTF8(s string) {
	if !utf8.ValidString(s) && c.err == nil {
		c.err = invalid.Errorf(c.fields[c.next].name, "%q is not UTF-8", s)
	}
}

func (c *columns) int32(n int)      { c.nextBuilder().(*array.Int32Builder).Append(int32(n)) }
func (c *columns) int64(n int64)    { c.nextBuilder().(*array.Int64Builder).Append(n) }
func (c *columns) uint64(n uint64)  { c.nextBuilder().(*array.Uint64Builder).Append(n) }
func (c *columns) double(x float64) { c.nextBuilder().(*array.Float64Builder).Append(x) }
func (c *columns) bool(b bool)      { c.nextBuilder().(*array.BooleanBuilder).Append(b) }

func (c *columns) bytesOrNull(b []byte) {
	if len(b) == 0 {
		c.null()
		return
	}
	builder := c.nextBuilder().(*array.BinaryBuilder)
	reserveLikeFirst(builder, len(b))
	builder.Append(b)
}

// reserveLikeFirst is called with the size of each value of a column. At the first, it reserves as much for every row,
// if that is little: digests and fingerprints have one size, and the buffer would otherwise be copied as it grows.
func reserveLikeFirst(b *array.BinaryBuilder, size int) {
	const maxSize = 128
	if b.Len() == 0 && size <= maxSize {
		b.ReserveData(size * b.Cap())
	}
}

func (c *columns) null() {
	if dict := c.dicts[c.next]; dict != nil {
		dict.null()
		c.next++
		return
	}
	c.nextBuilder().AppendNull()
}

// write flushes the buffered rows as one row group.
func (c *columns) write(out *pqarrow.FileWriter) error {
	if err := out.NewRowGroupChecked(); err != nil {
		return err
	}

	for i, dict := range c.dicts {
		var column arrow.Array
		if dict != nil {
			column = dict.array()
		} else {
			column = c.builders[i].NewArray()
		}

		err := out.WriteColumnData(column)
		column.Release()
		if err != nil {
			return err
		}
	}
	return nil
}

// factors writes the columns of withFactors. codes has one code per factor: the number of its level, or a special code
// for unknown or absent. value returns the concrete value of a numeric factor, if it has one.
func (c *columns) factors(space *loop.Space, codes []loop.Code, value func(factor int) (float64, bool)) error {
	if len(codes) != len(space.Factors) {
		return invalid.Errorf("scenario", "%d codes for the %d factors of space %q", len(codes), len(space.Factors),
			space.Name)
	}

	for f, code := range codes {
		if code.IsLevel() && int(code) >= len(space.Factors[f].Levels) {
			return invalid.Errorf(space.Factors[f].Name, "there is no level %d", code)
		}

		if space.Factors[f].Kind == loopspace.Numeric {
			// A value is stored if it falls in a level, or if it has no level because it lies outside the factor's
			// range.
			x, ok := value(f)
			hasValue := ok && !math.IsNaN(x)
			outOfRange := hasValue && code == loopspace.Unknown && space.Factors[f].Beyond(x) != ""
			if outOfRange || (hasValue && code.IsLevel()) {
				c.double(x)
			} else {
				c.null()
			}
		}

		switch {
		case code == loopspace.Unknown:
			c.null()
		case code.IsLevel():
			c.level(int(code), space.Text(f, code))
		default: // absent
			c.text(space.Text(f, code))
		}
	}

	return nil
}

// metrics writes one column per metric of the space, with null for NaN. values is empty if the space declared no
// metrics when the row was read.
func (c *columns) metrics(declared []loopspace.Metric, values []float64) error {
	if len(values) != 0 && len(values) != len(declared) {
		return invalid.Errorf("metrics", "%d values for %d metrics", len(values), len(declared))
	}

	for m := range declared {
		switch {
		case len(values) == 0 || math.IsNaN(values[m]):
			c.null()
		case math.IsInf(values[m], 0):
			return invalid.Errorf(declared[m].Name, "%v is not a finite number", values[m])
		default:
			c.double(values[m])
		}
	}
	return nil
}

// writePart encodes rows as one Parquet object. Equal rows give equal bytes, because every encoder option is fixed and
// no timestamp or library version is written.
func (l *Lake) writePart(
	ctx context.Context, epoch uint64, fields []field, rows int, writeRow func(i int, c *columns) error,
) (loop.Object, error) {
	if rows == 0 {
		return loop.Object{}, invalid.Errorf("rows", "a part has at least one row")
	}

	schema := schemaOf(fields)
	return l.Put(ctx, Part, epoch, int64(rows), func(w io.Writer) error {
		out, err := newPartWriter(w, schema, fields)
		if err != nil {
			return err
		}

		// Buffer and write one row group at a time, which bounds the memory.
		c := newColumns(fields)
		for first := 0; first < rows; first += rowGroupSize {
			end := min(first+rowGroupSize, rows)
			for _, b := range c.builders {
				if b != nil {
					b.Reserve(end - first)
				}
			}

			for i := first; i < end; i++ {
				c.next = 0
				err := writeRow(i, c)
				if err == nil {
					err = c.err
				}
				if err != nil {
					return fmt.Errorf("row %d: %w", i, err)
				}
				if c.next != len(fields) {
					panic(fmt.Sprintf("lake: a row of %d values for %d columns", c.next, len(fields)))
				}
			}

			if err := c.write(out); err != nil {
				return err
			}
		}

		return out.Close()
	})
}

// newPartWriter starts a Parquet file whose bytes depend only on its rows.
func newPartWriter(w io.Writer, schema *arrow.Schema, fields []field) (*pqarrow.FileWriter, error) {
	options := []parquet.WriterProperty{
		parquet.WithCompression(compress.Codecs.Zstd),
		parquet.WithCompressionLevel(1), // most bytes are digests, in which a higher level finds nothing
		parquet.WithDictionaryDefault(false),
		parquet.WithMaxRowGroupLength(rowGroupSize),
		parquet.WithVersion(parquet.V2_6),
		parquet.WithDataPageVersion(parquet.DataPageV1),
		parquet.WithCreatedBy("hone"),
	}

	for _, f := range fields {
		if f.usesDictionary() {
			options = append(options, parquet.WithDictionaryFor(f.name, true))
		}
		if f.noStats {
			options = append(options, parquet.WithStatsFor(f.name, false))
		}
	}
	return pqarrow.NewFileWriter(schema, noCloseWriter{w},
		parquet.NewWriterProperties(options...), pqarrow.DefaultWriterProps())
}

// noCloseWriter prevents the encoder from closing the underlying writer.
type noCloseWriter struct{ io.Writer }

// checkName rejects an invalid sample name, so that no part holds a row that cannot be read back.
func checkName(n loop.Name) error {
	_, validDomain := sample.ParseDomain(n.Domain.String())
	validRound := n.Round >= 1 && n.Round <= math.MaxInt32
	validComponent := n.Component >= 0 && n.Component <= math.MaxInt32
	validAttempt := n.Attempt >= 0 && n.Attempt <= sample.MaxAttempt
	if !validDomain || !validRound || !validComponent || !validAttempt || n.Index >= sample.MaxQuota {
		return invalid.Errorf("name", "%+v is not the name of a sample", n)
	}
	return nil
}
