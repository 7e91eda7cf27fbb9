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
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/loop"
)

// This file has strict readers, with which the tests check what the writers wrote. The server reads parts with DuckDB.

// ReadSamples reads all rows of a part of samples, in order; voids refer to rows by this position. The space must be
// the version that the part was written with, or have the same factors and levels. In each scenario, the fractions of
// numeric factors are reconstructed to yield the stored values; the other fractions carry no information and are 0.
func (l *Lake) ReadSamples(ctx context.Context, key string, space *loop.Space) ([]loop.SampleRow, error) {
	var kinds [][]field
	for _, kind := range [][3]bool{{false, false}, {false, true}, {false, true, true}, {true, true}, {true, false}} {
		fields, err := sampleFields(space, kind[0], kind[1], kind[2])
		if err != nil {
			return nil, fmt.Errorf("lake: read samples: %w", err)
		}
		kinds = append(kinds, fields)
	}

	var rows []loop.SampleRow
	levels := levelsOf(space)
	err := l.readPart(ctx, key, kinds, func(v *values) {
		r := loop.SampleRow{Digest: v.digest(), Campaign: v.text(), Name: v.name(), Seed: v.uint64(), Weight: v.double(),
			Worker: v.text(), Generator: v.text(), Millis: v.double(),
			Address: loop.Address{Key: v.text(), Offset: v.int64(), Length: v.int64()}, Scores: v.scores()}
		has := v.batch.Schema().HasField
		if has("example") {
			r.Example, r.Origin = v.text(), loop.Origin(v.text())
		}

		if has(gatesColumn) {
			r.Gates = v.textOrEmpty()
		} else if has(contentColumn) {
			r.Content, _ = loop.ParseDigest(v.textOrEmpty()) // zero for NULL
		}

		if has(fingerprintColumn) {
			r.Fingerprint = append(r.Fingerprint, v.take().(*array.Binary).Value(v.row)...) // nil for NULL
		}
		if has(assetsColumn) {
			v.take() // the sample's name determines them
		}
		r.Scenario, r.Judge = v.scenario(space, levels), v.judge()
		rows = append(rows, r)
	})
	if err != nil {
		return nil, fmt.Errorf("lake: read samples %s: %w", key, err)
	}
	return rows, nil
}

// ReadVerdicts is like ReadSamples, for a part of verdicts.
func (l *Lake) ReadVerdicts(ctx context.Context, key string, space *loop.Space) ([]loop.VerdictRow, error) {
	var kinds [][]field
	for _, kind := range [][2]bool{{true, true}, {true, false}, {false, false}} {
		fields, err := verdictFields(space, kind[0], kind[1])
		if err != nil {
			return nil, fmt.Errorf("lake: read verdicts: %w", err)
		}
		kinds = append(kinds, fields)
	}

	var rows []loop.VerdictRow
	levels := levelsOf(space)
	err := l.readPart(ctx, key, kinds, func(v *values) {
		r := loop.VerdictRow{Campaign: v.text(), Name: v.name(), Worker: v.text(), Generator: v.text(),
			Gate: v.text(), Reason: v.text(), Scores: v.scores()}
		if v.next < int(v.batch.NumCols()) && v.batch.ColumnName(v.next) == "millis" {
			r.Millis = v.doubleOrZero()
		}

		if kept := v.batch.Schema().HasField(gatesColumn); kept && v.batch.Column(v.next).IsNull(v.row) {
			v.next += keptColumns
		} else if kept {
			r.Digest, r.Address, r.Gates = v.digest(), loop.Address{Key: v.text(), Offset: v.int64(), Length: v.int64()}, v.text()
		}
		r.Scenario, r.Judge = v.scenario(space, levels), v.judge()
		rows = append(rows, r)
	})
	if err != nil {
		return nil, fmt.Errorf("lake: read verdicts %s: %w", key, err)
	}
	return rows, nil
}

// readPart calls row for every row of a part, whose schema must be one of kinds. The digest is verified first, so the
// decoder sees only bytes that writePart wrote.
func (l *Lake) readPart(ctx context.Context, key string, kinds [][]field, row func(*values)) error {
	if k, err := ParseKey(key); err != nil {
		return err
	} else if k.Kind != Part {
		return &loop.Error{Field: "key", Problem: fmt.Sprintf("%q is not the key of a part", key)}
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

	for i, fields := range kinds {
		if err = sameColumns(schema, fields); err == nil {
			break
		} else if i == len(kinds)-1 {
			return err
		}
	}

	batches, err := reader.GetRecordReader(ctx, nil, nil)
	if err != nil {
		return err
	}
	defer batches.Release()

	n := 0
	for {
		batch, err := batches.Read()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		for i := range int(batch.NumRows()) {
			v := &values{batch: batch, row: i}
			row(v)
			if v.err != nil {
				return fmt.Errorf("row %d: %w", n, v.err)
			}
			n++
		}
	}
}

// sameColumns rejects a part of another kind or of another version of a space.
func sameColumns(schema *arrow.Schema, fields []field) error {
	if n := schema.NumFields(); n != len(fields) && (n != len(fields)+1 || schema.Field(n-1).Name != judgeColumn) {
		return &loop.Error{Field: "part", Problem: fmt.Sprintf("%d columns, not %d", schema.NumFields(), len(fields)), Remedy: "name the space that the part was written for"}
	}
	for i, f := range fields {
		if got := schema.Field(i); got.Name != f.name || !arrow.TypeEqual(got.Type, f.kind) {
			return &loop.Error{Field: "part", Problem: fmt.Sprintf("column %d is %s %s, not %s %s", i, got.Name, got.Type, f.name, f.kind),
				Remedy: "name the space that the part was written for"}
		}
	}
	return nil
}

// values reads one row of a batch column by column, the inverse of columns. It keeps the first error.
type values struct {
	batch arrow.RecordBatch
	row   int
	next  int
	err   error
}

// judge reads the last column, if the part has judges.
func (v *values) judge() string {
	if v.next == int(v.batch.NumCols()) {
		return ""
	}
	return v.textOrEmpty()
}

func (v *values) take() arrow.Array {
	c := v.batch.Column(v.next)
	v.next++
	return c
}

func (v *values) fail(format string, args ...any) {
	if v.err == nil {
		v.err = fmt.Errorf("%s: %w", v.batch.ColumnName(v.next-1), fmt.Errorf(format, args...))
	}
}

// Strings are cloned: an Arrow string aliases its column's buffer, which one small row would keep alive.
func (v *values) text() string    { return strings.Clone(v.take().(*array.String).Value(v.row)) }
func (v *values) int32() int      { return int(v.take().(*array.Int32).Value(v.row)) }
func (v *values) int64() int64    { return v.take().(*array.Int64).Value(v.row) }
func (v *values) uint64() uint64  { return v.take().(*array.Uint64).Value(v.row) }
func (v *values) double() float64 { return v.take().(*array.Float64).Value(v.row) }

// doubleOrZero reads a column whose null stands for 0.
func (v *values) doubleOrZero() float64 {
	column := v.take().(*array.Float64)
	if column.IsNull(v.row) {
		return 0
	}
	return column.Value(v.row)
}

func (v *values) textOrEmpty() string {
	column := v.take().(*array.String)
	if column.IsNull(v.row) {
		return ""
	}
	return strings.Clone(column.Value(v.row))
}

func (v *values) digest() loop.Digest {
	d, err := loop.ParseDigest(v.text())
	if err != nil {
		v.fail("%w", err)
	}
	return d
}

func (v *values) name() loop.Name {
	n := loop.Name{Round: v.int32(), Component: v.int32()}
	domain, ok := loop.ParseDomain(v.text())
	if !ok {
		v.fail("not a domain")
	}
	n.Domain, n.Index, n.Attempt = domain, uint64(v.int64()), v.int32()
	return n
}

func (v *values) scores() []loop.Score {
	column := v.take().(*array.String)
	if column.IsNull(v.row) {
		return nil
	}

	// Token by token, since a map would forget the order.
	tokens := json.NewDecoder(strings.NewReader(column.Value(v.row)))
	if _, err := tokens.Token(); err != nil {
		v.fail("%w", err)
		return nil
	}

	var scores []loop.Score
	for tokens.More() {
		name, err := tokens.Token()
		if err != nil {
			v.fail("%w", err)
			return nil
		}

		s := loop.Score{}
		s.Name, _ = name.(string)
		if err := tokens.Decode(&s.Value); err != nil {
			v.fail("%w", err)
			return nil
		}
		scores = append(scores, s)
	}

	return scores
}

// levelsOf returns, for each factor, a map from level name to code.
func levelsOf(space *loop.Space) []map[string]loop.Code {
	levels := make([]map[string]loop.Code, len(space.Factors))
	for f := range levels {
		levels[f] = make(map[string]loop.Code, len(space.Factors[f].Levels))
		for l := range space.Factors[f].Levels {
			levels[f][space.Factors[f].Levels[l].Name] = loop.Code(l)
		}
	}
	return levels
}

func (v *values) scenario(space *loop.Space, levels []map[string]loop.Code) loop.Scenario {
	s := loop.Scenario{Codes: make([]loop.Code, len(space.Factors)), Fractions: make([]uint32, len(space.Factors))}
	for f := range space.Factors {
		factor := &space.Factors[f]
		var value *array.Float64
		if factor.Kind == loop.Numeric {
			value = v.take().(*array.Float64)
		}

		level := v.take().(*array.String)
		switch {
		case level.IsNull(v.row):
			s.Codes[f] = loop.Unknown
		case level.Value(v.row) == loop.AbsentName:
			s.Codes[f] = loop.Absent
		default:
			l, ok := levels[f][level.Value(v.row)]
			if !ok {
				v.fail("%q is not a level", level.Value(v.row))
				return s
			}
			s.Codes[f] = l
			if value != nil && value.IsValid(v.row) {
				s.Fractions[f] = factor.Fraction(l, value.Value(v.row))
			}
		}
	}

	return s
}

// ReadManifest reads a manifest. It accepts canonical bytes only: input that reads without error and has as many rows
// as its header declares is exactly what WriteManifest would write. Rows are read lazily, and the first error ends the
// sequence.
func ReadManifest(r io.Reader) (ManifestHeader, iter.Seq2[loop.ManifestRow, error], error) {
	in := bufio.NewReaderSize(r, 1<<16)
	var header ManifestHeader
	if err := readHeader(in, &header); err != nil {
		return ManifestHeader{}, nil, fmt.Errorf("lake: read manifest: %w", err)
	}
	if header.Hone != ManifestFormat || !loop.ValidName(header.Name) || header.Rows < 0 {
		return ManifestHeader{}, nil, fmt.Errorf("lake: read manifest: %w", &loop.Error{Field: "header",
			Problem: fmt.Sprintf("%q, %q, %d rows: not the header of a manifest", header.Hone, header.Name, header.Rows)})
	}

	return header, func(yield func(loop.ManifestRow, error) bool) {
		var again []byte
		var last loop.ManifestRow
		for n := range header.Rows {
			var row loop.ManifestRow
			line, err := readLine(in)
			if err == nil {
				row, err = parseManifestRow(line)
			}
			if err == nil {
				err = checkManifestRow(row, last, n == 0)
			}
			if again = appendManifestRow(again[:0], row); err == nil && !bytes.Equal(again, line) {
				err = errNotCanonical
			}
			if err != nil {
				yield(loop.ManifestRow{}, fmt.Errorf("lake: read manifest: line %d: %w", n+2, err))
				return
			}
			if !yield(row, nil) {
				return
			}
			last = row
		}

		if _, err := in.ReadByte(); err != io.EOF {
			yield(loop.ManifestRow{}, fmt.Errorf("lake: read manifest: %w", cmp.Or(err, errTrailing)))
		}
	}, nil
}

// ReadAddresses reads an address object: the address of each row of its
// manifest, in order. Like ReadManifest it accepts canonical bytes only, and the
// first error ends the rows.
func ReadAddresses(r io.Reader) (rows int64, _ iter.Seq2[loop.Address, error], _ error) {
	in := bufio.NewReaderSize(r, 1<<16)
	var header addressHeader
	if err := readHeader(in, &header); err != nil {
		return 0, nil, fmt.Errorf("lake: read addresses: %w", err)
	}
	if header.Hone != AddressFormat || header.Rows < 0 {
		return 0, nil, fmt.Errorf("lake: read addresses: %w", &loop.Error{Field: "header",
			Problem: fmt.Sprintf("%q, %d rows: not the header of an address object", header.Hone, header.Rows)})
	}

	return header.Rows, func(yield func(loop.Address, error) bool) {
		d := &addressReader{in: in, known: map[string]bool{}}
		for n := range header.Rows {
			a, err := d.next()
			if err != nil {
				yield(loop.Address{}, fmt.Errorf("lake: read addresses: row %d: %w", n, err))
				return
			}
			if !yield(a, nil) {
				return
			}
		}

		if _, err := in.ReadByte(); err != io.EOF {
			yield(loop.Address{}, fmt.Errorf("lake: read addresses: %w", cmp.Or(err, errTrailing)))
		}
	}, nil
}

var errTrailing error = &loop.Error{Field: "rows", Problem: "more rows than the header declares"}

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
