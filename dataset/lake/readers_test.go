package lake

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file has strict readers, with which the tests check what the writers wrote. The server reads parts with DuckDB.

// Read reads a whole object into memory and compares its digest with its key.
func (l *Lake) Read(ctx context.Context, key string) ([]byte, error) {
	f, err := l.openVerified(ctx, key)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(f)
}

// Verify reads a whole object and compares its digest with its key.
func (l *Lake) Verify(ctx context.Context, key string) error {
	f, err := l.openVerified(ctx, key)
	if err != nil {
		return fmt.Errorf("lake: verify %s: %w", key, err)
	}
	return f.Close()
}

// ReadSamples reads all rows of a part of samples, in order. The space must have the factors and levels that the part
// was written with. The fractions of numeric factors are reconstructed from the stored values; the others are 0.
func (l *Lake) ReadSamples(ctx context.Context, key string, space *loop.Space) ([]loop.SampleRow, error) {
	var schemas [][]field
	for _, variant := range []struct{ imported, hasGatesOrContent, hasFingerprint bool }{
		{},
		{hasGatesOrContent: true},
		{hasGatesOrContent: true, hasFingerprint: true},
		{imported: true, hasGatesOrContent: true},
		{imported: true},
	} {
		fields, err := sampleFields(space, variant.imported, variant.hasGatesOrContent, variant.hasFingerprint)
		if err != nil {
			return nil, fmt.Errorf("lake: read samples: %w", err)
		}
		schemas = append(schemas, fields)
	}

	var rows []loop.SampleRow
	err := l.readPart(ctx, key, schemas, func(r *rowReader) { rows = append(rows, r.sample(space)) })
	if err != nil {
		return nil, fmt.Errorf("lake: read samples %s: %w", key, err)
	}
	return rows, nil
}

// ReadVerdicts is like ReadSamples, for a part of verdicts.
func (l *Lake) ReadVerdicts(ctx context.Context, key string, space *loop.Space) ([]loop.VerdictRow, error) {
	var schemas [][]field
	for _, variant := range []struct{ hasMillis, hasKeptBytes bool }{
		{hasMillis: true, hasKeptBytes: true},
		{hasMillis: true},
		{},
	} {
		fields, err := verdictFields(space, variant.hasMillis, variant.hasKeptBytes)
		if err != nil {
			return nil, fmt.Errorf("lake: read verdicts: %w", err)
		}
		schemas = append(schemas, fields)
	}

	var rows []loop.VerdictRow
	err := l.readPart(ctx, key, schemas, func(r *rowReader) { rows = append(rows, r.verdict(space)) })
	if err != nil {
		return nil, fmt.Errorf("lake: read verdicts %s: %w", key, err)
	}
	return rows, nil
}

// readPart calls readRow for every row of a part, which must have one of the schemas. The digest is verified first.
func (l *Lake) readPart(ctx context.Context, key string, schemas [][]field, readRow func(*rowReader)) error {
	parsed, err := ParseKey(key)
	if err != nil {
		return err
	}
	if parsed.Kind != Part {
		return invalid.Errorf("key", "%q is not the key of a part", key)
	}

	reader, err := l.openPart(ctx, key)
	if err != nil {
		return err
	}
	defer reader.ParquetReader().Close()

	schema, err := reader.Schema()
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(schemas, func(fields []field) bool { return hasColumns(schema, fields) }) {
		return invalid.Errorf("part", "it is of another kind or of another space: %s", schema)
	}

	batches, err := reader.GetRecordReader(ctx, nil, nil)
	if err != nil {
		return err
	}
	defer batches.Release()

	position := 0
	for {
		batch, err := batches.Read()
		if err != nil {
			return ignoring(err, io.EOF)
		}

		for i := range int(batch.NumRows()) {
			r := &rowReader{batch: batch, row: i}
			readRow(r)
			if r.err != nil {
				return fmt.Errorf("row %d: %w", position, r.err)
			}
			position++
		}
	}
}

// hasColumns reports whether a schema has exactly the given columns, optionally followed by that of the judges.
func hasColumns(schema *arrow.Schema, want []field) bool {
	got := schema.Fields()
	if len(got) == len(want)+1 && got[len(want)].Name == judgeColumn {
		got = got[:len(want)]
	}
	return slices.EqualFunc(got, want, func(a arrow.Field, b field) bool {
		return a.Name == b.name && arrow.TypeEqual(a.Type, b.kind)
	})
}

// rowReader reads one row of a batch, column by column. It is the inverse of columns, and keeps the first error.
type rowReader struct {
	batch      arrow.RecordBatch
	row        int
	nextColumn int
	err        error
}

func (r *rowReader) sample(space *loop.Space) loop.SampleRow {
	row := loop.SampleRow{
		Digest:    r.digest(),
		Campaign:  r.text(),
		Name:      r.name(),
		Seed:      r.uint64(),
		Weight:    r.float64(),
		Worker:    r.text(),
		Generator: r.text(),
		Millis:    r.float64(),
		Address:   r.address(),
		Scores:    r.scores(),
	}

	has := r.batch.Schema().HasField
	if has("example") {
		row.Example = r.text()
		row.Origin = evidence.Origin(r.text())
	}
	if has(gatesColumn) {
		row.Gates = r.textOrEmpty()
	} else if has(contentColumn) {
		row.Content = r.digestOrZero()
	}
	if has(fingerprintColumn) {
		row.Fingerprint = append([]byte(nil), r.take().(*array.Binary).Value(r.row)...) // nil for NULL
	}
	if has(assetsColumn) {
		r.take() // the sample's name determines its assets
	}

	row.Scenario = r.scenario(space)
	row.Judge = r.judge()
	return row
}

func (r *rowReader) verdict(space *loop.Space) loop.VerdictRow {
	row := loop.VerdictRow{
		Campaign:  r.text(),
		Name:      r.name(),
		Worker:    r.text(),
		Generator: r.text(),
		Gate:      r.text(),
		Reason:    r.text(),
		Scores:    r.scores(),
	}

	if !r.isAtEnd() && r.batch.ColumnName(r.nextColumn) == "millis" {
		row.Millis = r.float64OrZero()
	}
	if r.batch.Schema().HasField(gatesColumn) { // the bytes of some attempts are kept
		if r.isNull() {
			r.nextColumn += keptColumns
		} else {
			row.Digest = r.digest()
			row.Address = r.address()
			row.Gates = r.text()
		}
	}

	row.Scenario = r.scenario(space)
	row.Judge = r.judge()
	return row
}

func (r *rowReader) isAtEnd() bool { return r.nextColumn == int(r.batch.NumCols()) }

// isNull reports whether the next column is NULL in this row.
func (r *rowReader) isNull() bool { return r.batch.Column(r.nextColumn).IsNull(r.row) }

func (r *rowReader) take() arrow.Array {
	column := r.batch.Column(r.nextColumn)
	r.nextColumn++
	return column
}

// skipNull skips the next column if it is NULL, and reports whether it did.
func (r *rowReader) skipNull() bool {
	isNull := r.isNull()
	if isNull {
		r.nextColumn++
	}
	return isNull
}

// record keeps an error in the column that was read last, unless there is an earlier one.
func (r *rowReader) record(err error) {
	if err != nil && r.err == nil {
		r.err = fmt.Errorf("%s: %w", r.batch.ColumnName(r.nextColumn-1), err)
	}
}

// text clones the string, because an Arrow string aliases the buffer of its column.
func (r *rowReader) text() string     { return strings.Clone(r.take().(*array.String).Value(r.row)) }
func (r *rowReader) int32() int       { return int(r.take().(*array.Int32).Value(r.row)) }
func (r *rowReader) int64() int64     { return r.take().(*array.Int64).Value(r.row) }
func (r *rowReader) uint64() uint64   { return r.take().(*array.Uint64).Value(r.row) }
func (r *rowReader) float64() float64 { return r.take().(*array.Float64).Value(r.row) }

func (r *rowReader) float64OrZero() float64 {
	if r.skipNull() {
		return 0
	}
	return r.float64()
}

func (r *rowReader) textOrEmpty() string {
	if r.skipNull() {
		return ""
	}
	return r.text()
}

func (r *rowReader) digest() loop.Digest {
	digest, err := sample.ParseDigest(r.text())
	r.record(err)
	return digest
}

func (r *rowReader) digestOrZero() loop.Digest {
	if r.skipNull() {
		return loop.Digest{}
	}
	return r.digest()
}

func (r *rowReader) address() loop.Address {
	return loop.Address{Key: r.text(), Offset: r.int64(), Length: r.int64()}
}

func (r *rowReader) name() loop.Name {
	return loop.Name{
		Round:     r.int32(),
		Component: r.int32(),
		Domain:    r.domain(),
		Index:     uint64(r.int64()),
		Attempt:   r.int32(),
	}
}

func (r *rowReader) domain() sample.Domain {
	domain, ok := sample.ParseDomain(r.text())
	if !ok {
		r.record(errors.New("not a domain"))
	}
	return domain
}

// judge reads the last column, if the part has judges.
func (r *rowReader) judge() string {
	if r.isAtEnd() {
		return ""
	}
	return r.textOrEmpty()
}

func (r *rowReader) scores() []loop.Score {
	if r.skipNull() {
		return nil
	}
	scores, err := parseScores(r.text())
	r.record(err)
	return scores
}

// parseScores reads a JSON object token by token, because a map would lose the order.
func parseScores(text string) (scores []loop.Score, _ error) {
	decoder := json.NewDecoder(strings.NewReader(text))
	if _, err := decoder.Token(); err != nil {
		return nil, err
	}

	for decoder.More() {
		name, err := decoder.Token()
		if err != nil {
			return nil, err
		}
		score := loop.Score{Name: fmt.Sprint(name)}
		if err := decoder.Decode(&score.Value); err != nil {
			return nil, err
		}
		scores = append(scores, score)
	}
	return scores, nil
}

func (r *rowReader) scenario(space *loop.Space) loop.Scenario {
	var scenario loop.Scenario
	for f := range space.Factors {
		code, fraction := r.factor(&space.Factors[f])
		scenario.Codes = append(scenario.Codes, code)
		scenario.Fractions = append(scenario.Fractions, fraction)
	}
	return scenario
}

// factor reads a factor's level. The level of a numeric factor is preceded by its value.
func (r *rowReader) factor(factor *loop.Factor) (code loop.Code, fraction uint32) {
	var value float64
	var hasValue bool
	if factor.Kind == space.Numeric {
		hasValue = !r.isNull()
		value = r.float64OrZero()
	}

	if r.skipNull() {
		return space.Unknown, 0
	}
	name := r.text()
	if name == space.AbsentName {
		return space.Absent, 0
	}

	level := slices.IndexFunc(factor.Levels, func(l loop.Level) bool { return l.Name == name })
	if level < 0 {
		r.record(fmt.Errorf("%q is not a level", name))
		return space.Unknown, 0
	}
	if hasValue {
		fraction = factor.Fraction(loop.Code(level), value)
	}
	return loop.Code(level), fraction
}

// ReadManifest reads a manifest. It accepts only canonical bytes, which are exactly what WriteManifest would write.
// Rows are read lazily, and the first error ends the sequence.
func ReadManifest(r io.Reader) (ManifestHeader, iter.Seq2[loop.ManifestRow, error], error) {
	in := bufio.NewReaderSize(r, 1<<16)
	var header ManifestHeader
	if err := readHeader(in, &header); err != nil {
		return ManifestHeader{}, nil, fmt.Errorf("lake: read manifest: %w", err)
	}
	if header.Hone != ManifestFormat || !sample.ValidName(header.Name) || header.Rows < 0 {
		return ManifestHeader{}, nil, invalid.Errorf("header", "%+v is not the header of a manifest", header)
	}

	var previous loop.ManifestRow
	var canonical []byte
	return header, readRows(in, header.Rows, func(n int64) (row loop.ManifestRow, _ error) {
		line, err := readLine(in)
		if err != nil {
			return row, err
		}
		row, err = parseManifestRow(line)
		if err != nil {
			return row, err
		}
		if err := checkManifestRow(row, previous, n == 0); err != nil {
			return row, err
		}

		canonical = appendManifestRow(canonical[:0], row)
		if !bytes.Equal(canonical, line) {
			return row, errNotCanonical
		}
		previous = row
		return row, nil
	}), nil
}

// ReadAddresses is like ReadManifest, for an address object. It also returns the declared number of rows.
func ReadAddresses(r io.Reader) (int64, iter.Seq2[loop.Address, error], error) {
	in := bufio.NewReaderSize(r, 1<<16)
	var header addressHeader
	if err := readHeader(in, &header); err != nil {
		return 0, nil, fmt.Errorf("lake: read addresses: %w", err)
	}
	if header.Hone != AddressFormat || header.Rows < 0 {
		return 0, nil, invalid.Errorf("header", "%+v is not the header of an address object", header)
	}

	reader := &addressReader{in: in, known: map[string]bool{}}
	return header.Rows, readRows(in, header.Rows, func(int64) (loop.Address, error) { return reader.next() }), nil
}

var errTrailing error = invalid.Errorf("rows", "more rows than the header declares")

// readRows yields the declared number of rows, and then an error unless the input has ended.
func readRows[Row any](in *bufio.Reader, count int64, readRow func(n int64) (Row, error)) iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		var none Row
		for n := range count {
			row, err := readRow(n)
			if err != nil {
				yield(none, fmt.Errorf("row %d: %w", n, err))
				return
			}
			if !yield(row, nil) {
				return
			}
		}

		if _, err := in.ReadByte(); err != io.EOF {
			yield(none, cmp.Or(err, errTrailing))
		}
	}
}
