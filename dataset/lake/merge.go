package lake

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/compute"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"hone/loop"
)

// This file compacts parts (Parquet files of rows), much as an LSM tree compacts its tables. A part is immutable, so
// the replicated state lists the positions of its rows that no longer count: its void rows. Merging drops them.
//
// A loop.Added is the state's record of a part: its file (Part.Object), its void rows (Part.Void), and the sequence
// (Reference) and time (At) of the change that added it.

// Merge compacts parts of one kind into one part, keeping their order and dropping void rows. Each row gets the
// sequence and time of the change that added it (loop.SequenceColumn, loop.AtColumn). Merge takes the longest prefix of
// parts with compatible schemas and returns its length. Parts of two versions of a space are compatible if every column
// that one lacks is nullable and no column changes type. A missing or corrupt part is a *loop.Damage.
//
//	object  taken         meaning
//	set     n             the object replaces parts[:n]
//	zero    1 of several  the first two parts are incompatible; nothing is stored
//	zero    any other     all rows of parts[:taken] are void; nothing is stored
func (l *Lake) Merge(ctx context.Context, epoch uint64, parts []loop.Added) (object loop.Object, taken int, err error) {
	object, taken, err = l.merge(ctx, epoch, parts)
	if err != nil {
		return loop.Object{}, 0, fmt.Errorf("lake: merge: %w", err)
	}
	return object, taken, nil
}

func (l *Lake) merge(ctx context.Context, epoch uint64, parts []loop.Added) (object loop.Object, taken int, err error) {
	var fields []field
	rows := int64(0)

	// Keep the first readers open for the second pass: opening a small part takes as long as reading it.
	opened := make([]*pqarrow.FileReader, 0, maxOpenParts)
	defer func() {
		for _, reader := range opened {
			err = errors.Join(err, reader.ParquetReader().Close())
		}
	}()

	// First pass: find the longest prefix of compatible parts, the union of their columns, and their live rows.
	for i := range parts {
		reader, err := l.openPart(ctx, parts[i].Part.Object.Key)
		if err != nil {
			return object, 0, partError(&parts[i], err)
		}

		partFields, err := fieldsOf(reader)
		if len(opened) < maxOpenParts {
			opened = append(opened, reader)
		} else {
			err = errors.Join(err, reader.ParquetReader().Close())
		}

		if err != nil {
			return object, 0, partError(&parts[i], err)
		}
		if parts[i].Part.Kind == loop.SampleParts {
			allowGeneratedRows(partFields)
		}
		union, ok := unionFields(fields, partFields)
		if !ok {
			break
		}

		fields = union
		taken++
		rows += parts[i].Part.Object.Rows - int64(len(parts[i].Part.Void))
	}

	// One of several parts is not worth copying. A caller that passes a single part wants it rewritten.
	onlyOneOfSeveral := taken == 1 && len(parts) > 1
	if onlyOneOfSeveral || rows == 0 {
		return object, taken, nil
	}

	// Second pass: copy the rows into one part.
	fields = append(fields, field{name: loop.SequenceColumn, kind: arrow.PrimitiveTypes.Uint64}, int64s(loop.AtColumn))
	writer := &mergeWriter{schema: schemaOf(fields), currentKey: l.currentKey}
	object, err = l.Put(ctx, Part, epoch, rows, func(w io.Writer) error {
		var err error
		writer.out, err = newPartWriter(w, writer.schema, fields)
		if err != nil {
			return err
		}

		for i := range parts[:taken] {
			if i < len(opened) {
				err = writer.add(ctx, opened[i], &parts[i])
			} else {
				err = writer.openAndAdd(ctx, l, &parts[i])
			}
			if err != nil {
				return partError(&parts[i], err)
			}
		}

		if writer.rows != rows {
			return fmt.Errorf("got %d rows, expected %d", writer.rows, rows)
		}
		return writer.out.Close()
	})

	return object, taken, err
}

// maxOpenParts is how many parts a merge keeps open.
const maxOpenParts = 64

// partError adds the part's key to an error, and marks errors that a retry cannot fix as *loop.Damage.
func partError(part *loop.Added, err error) error {
	key := part.Part.Object.Key
	if errors.Is(err, ErrCorrupt) || errors.Is(err, fs.ErrNotExist) {
		return &loop.Damage{Key: key, Err: err}
	}
	return fmt.Errorf("%s: %w", key, err)
}

// fieldsOf returns the columns of a part, except those that merging adds.
func fieldsOf(reader *pqarrow.FileReader) ([]field, error) {
	file := reader.ParquetReader()
	schema, err := reader.Schema()
	if err != nil {
		return nil, err
	}

	var fields []field
	for i, f := range schema.Fields() {
		if f.Name == loop.SequenceColumn || f.Name == loop.AtColumn {
			continue
		}

		// The merged part encodes each column as this part does.
		column, err := file.MetaData().RowGroup(0).ColumnChunk(i)
		if err != nil {
			return nil, err
		}
		hasStats, err := column.StatsSet()
		if err != nil {
			return nil, err
		}

		fields = append(fields, field{
			name:     f.Name,
			kind:     f.Type,
			nullable: f.Nullable,
			plain:    !column.HasDictionaryPage(),
			noStats:  !hasStats,
		})
	}

	return fields, nil
}

// allowGeneratedRows makes the columns nullable that only imported samples have. A nightly loop adds imported and
// generated samples in turn, so it would otherwise have no adjacent parts to merge.
func allowGeneratedRows(fields []field) {
	for i, f := range fields {
		if f.name == exampleColumn || f.name == originColumn {
			fields[i].nullable = true
		}
	}
}

// unionFields returns the union of two parts' columns; ok is false if the schemas are incompatible.
func unionFields(a, b []field) (union []field, ok bool) {
	if a == nil {
		return b, true
	}
	if differOnlyInCase(a, b) || factorBecameMetric(a, b) || factorBecameMetric(b, a) {
		return nil, false
	}

	// A column that only one side has is filled with nulls for the other side, so it must be nullable.
	union = slices.Clone(a)
	for _, f := range b {
		i := slices.IndexFunc(a, func(g field) bool { return g.name == f.name })
		onlyInB := i < 0
		switch {
		case onlyInB && !f.nullable, !onlyInB && !arrow.TypeEqual(a[i].kind, f.kind):
			return nil, false
		case onlyInB:
			union = append(union, f)
		default:
			union[i].nullable = a[i].nullable || f.nullable
		}
	}

	for _, f := range a {
		if !f.nullable && !hasField(b, f.name) {
			return nil, false
		}
	}
	return union, true
}

func hasField(fields []field, name string) bool {
	return slices.ContainsFunc(fields, func(f field) bool { return f.name == name })
}

// differOnlyInCase reports whether a name in a and one in b do. DuckDB would treat them as one column.
func differOnlyInCase(a, b []field) bool {
	return slices.ContainsFunc(a, func(f field) bool {
		return slices.ContainsFunc(b, func(g field) bool {
			return g.name != f.name && strings.EqualFold(g.name, f.name)
		})
	})
}

// factorBecameMetric reports whether a name is a numeric factor in a, and a metric in b. Both have a column of that
// name, but only a factor also has one for its level, with LevelSuffix.
func factorBecameMetric(a, b []field) bool {
	return slices.ContainsFunc(a, func(f field) bool {
		factor, isLevelColumn := strings.CutSuffix(f.name, LevelSuffix)
		return isLevelColumn && hasField(a, factor) && hasField(b, factor) && !hasField(b, f.name)
	})
}

// mergeWriter writes a merged part.
type mergeWriter struct {
	schema *arrow.Schema
	out    *pqarrow.FileWriter
	rows   int64
	// currentKey returns the current key of a pack (an archive of samples), which changes when samples are erased.
	currentKey func(string) string
}

// openAndAdd opens a part and adds its rows.
func (m *mergeWriter) openAndAdd(ctx context.Context, l *Lake, part *loop.Added) error {
	reader, err := l.openPart(ctx, part.Part.Object.Key)
	if err != nil {
		return err
	}
	return errors.Join(m.add(ctx, reader, part), reader.ParquetReader().Close())
}

// add adds the rows of a part that are not void.
func (m *mergeWriter) add(ctx context.Context, reader *pqarrow.FileReader, part *loop.Added) error {
	batches, err := reader.GetRecordReader(ctx, nil, nil)
	if err != nil {
		return err
	}
	defer batches.Release()

	// first is the position in the part of the batch's first row. void lists the remaining void rows in ascending
	// order, so those of a batch are a prefix of it.
	first := int64(0)
	void := part.Part.Void
	for {
		batch, err := batches.Read()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		n := batch.NumRows()
		voidCount, _ := slices.BinarySearchFunc(void, first+n, func(row uint32, end int64) int {
			return cmp.Compare(int64(row), end)
		})
		live, err := withoutRows(ctx, batch, first, void[:voidCount])
		if err != nil {
			return err
		}

		err = m.write(live, part)
		live.Release()
		if err != nil {
			return err
		}
		void = void[voidCount:]
		first += n
	}
}

// withoutRows returns a batch without some rows, which are numbered from first. The caller releases it. A deletion may
// void every other row, so the batch is filtered as a whole rather than cut into runs.
func withoutRows(ctx context.Context, batch arrow.RecordBatch, first int64, void []uint32) (arrow.RecordBatch, error) {
	if len(void) == 0 {
		batch.Retain()
		return batch, nil
	}

	keep := slices.Repeat([]bool{true}, int(batch.NumRows()))
	for _, row := range void {
		keep[int64(row)-first] = false
	}

	b := array.NewBooleanBuilder(memory.DefaultAllocator)
	defer b.Release()

	b.AppendValues(keep, nil)
	filter := b.NewArray()
	defer filter.Release()
	return compute.FilterRecordBatch(ctx, batch, filter, compute.DefaultFilterOptions())
}

// write writes the rows of a batch in the merged schema. A batch of an already merged part has its own sequence and
// time columns. Any other column that the batch lacks is filled with nulls.
func (m *mergeWriter) write(batch arrow.RecordBatch, part *loop.Added) error {
	rows := int(batch.NumRows())
	if rows == 0 {
		return nil
	}

	columns := make([]arrow.Array, m.schema.NumFields())
	for i, f := range m.schema.Fields() {
		positions := batch.Schema().FieldIndices(f.Name)
		switch {
		case len(positions) > 0 && f.Name == "pack" && part.Part.Kind == loop.SampleParts:
			// Erase may have replaced some of the packs.
			columns[i] = forwardPacks(batch.Column(positions[0]).(*array.String), m.currentKey)
		case len(positions) > 0:
			columns[i] = batch.Column(positions[0])
			columns[i].Retain()
		case f.Name == loop.SequenceColumn:
			columns[i] = repeated(f.Type, part.Reference, rows)
		case f.Name == loop.AtColumn:
			columns[i] = repeated(f.Type, part.At, rows)
		default:
			columns[i] = array.MakeArrayOfNull(memory.DefaultAllocator, f.Type, rows)
		}
		defer columns[i].Release()
	}

	record := array.NewRecordBatch(m.schema, columns, int64(rows))
	defer record.Release()
	m.rows += int64(rows)
	return m.out.WriteBuffered(record)
}

// repeated returns a column with n copies of value.
func repeated[T int64 | uint64](kind arrow.DataType, value T, n int) arrow.Array {
	values := memory.NewBufferBytes(arrow.GetBytes(slices.Repeat([]T{value}, n)))

	// The first buffer would be the validity bitmap. There are no nulls, no children and no offset.
	return array.MakeFromData(array.NewData(kind, n, []*memory.Buffer{nil, values}, nil, 0, 0))
}
