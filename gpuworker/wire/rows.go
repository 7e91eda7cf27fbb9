package wire

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"hone/internal/invalid"
	"hone/loop"
)

// rowSchema is the schema of a delivery's rows: one per sample, in the unit's order, without nulls.
var rowSchema = arrow.NewSchema([]arrow.Field{
	{Name: "index", Type: arrow.PrimitiveTypes.Uint64},
	{Name: "digest", Type: &arrow.FixedSizeBinaryType{ByteWidth: len(loop.Digest{})}},
	{Name: "offset", Type: arrow.PrimitiveTypes.Int64},
	{Name: "length", Type: arrow.PrimitiveTypes.Int64},
}, nil)

// Limits on a stream of rows; 512 rows take 28 KB.
const (
	maxRowBytes  = 256 << 10
	maxRowMemory = 1 << 20
)

// EncodeRows returns the Arrow IPC stream for [Delivery].Rows. Streams with the same number of rows differ only in
// their values, so a cached template for that number, a layout, is filled in if there is one.
func EncodeRows(samples []loop.Staged) ([]byte, error) {
	if l := layoutOf(len(samples)); l != nil {
		return l.write(samples), nil
	}
	return writeRows(samples)
}

// writeRows encodes rows with Arrow's writer.
func writeRows(samples []loop.Staged) ([]byte, error) {
	b := array.NewRecordBuilder(memory.DefaultAllocator, rowSchema)
	defer b.Release()

	for _, s := range samples {
		b.Field(0).(*array.Uint64Builder).Append(s.Index)
		b.Field(1).(*array.FixedSizeBinaryBuilder).Append(s.Digest[:])
		b.Field(2).(*array.Int64Builder).Append(s.Offset)
		b.Field(3).(*array.Int64Builder).Append(s.Length)
	}

	batch := b.NewRecordBatch()
	defer batch.Release()

	var out bytes.Buffer
	w := ipc.NewWriter(&out, ipc.WithSchema(rowSchema))
	if err := errors.Join(w.Write(batch), w.Close()); err != nil {
		return nil, fmt.Errorf("encode rows: %w", err)
	}
	return out.Bytes(), nil
}

// decodeRows reads exactly count rows. A stream with the layout of EncodeRows is read at fixed offsets, which
// is ten times as fast.
func decodeRows(b []byte, count int) ([]loop.Staged, error) {
	if l := layoutOf(count); l != nil {
		if samples, ok := l.read(b); ok {
			return samples, nil
		}
	}
	return readRows(b, count)
}

// readRows reads any stream. Arrow's reader trusts the lengths that it reads and panics on much malformed
// input, so readRows inspects the structure first, limits allocations, and turns a panic into a validation
// error.
func readRows(b []byte, count int) (samples []loop.Staged, err error) {
	reject := func(format string, args ...any) error {
		return invalid.Errorf("rows", format, args...).
			WithRemedy("an uncompressed Arrow IPC stream of index uint64, digest fixed_size_binary[32], offset int64, length int64")
	}
	if len(b) > maxRowBytes {
		return nil, reject("%d bytes; at most %d are allowed", len(b), maxRowBytes)
	}

	defer func() {
		if p := recover(); p != nil {
			err = reject("not readable: %v", p)
			samples = nil
		}
	}()

	if problem := inspect(b); problem != "" {
		return nil, reject("%s", problem)
	}
	reader, err := ipc.NewReader(bytes.NewReader(b), ipc.WithAllocator(&limitedAllocator{remaining: maxRowMemory}),
		ipc.WithMetadataSizeLimit(maxRowBytes), ipc.WithBodySizeLimit(maxRowBytes))
	if err != nil {
		return nil, reject("not readable: %v", err)
	}
	defer reader.Release()

	if !reader.Schema().Equal(rowSchema) {
		return nil, reject("the columns are %v", reader.Schema())
	}

	// Another encoder may have split the rows into several batches.
	for reader.Next() {
		batch := reader.RecordBatch()
		if int64(len(samples))+batch.NumRows() > int64(count) {
			return nil, reject("more than %d rows", count)
		}

		for i, column := range batch.Columns() {
			if column.NullN() != 0 {
				return nil, reject("column %q has nulls", batch.ColumnName(i))
			}
		}

		index := batch.Column(0).(*array.Uint64)
		digest := batch.Column(1).(*array.FixedSizeBinary)
		offset := batch.Column(2).(*array.Int64)
		length := batch.Column(3).(*array.Int64)
		for i := range int(batch.NumRows()) {
			samples = append(samples, loop.Staged{
				Index:  index.Value(i),
				Digest: loop.Digest(digest.Value(i)),
				Offset: offset.Value(i),
				Length: length.Value(i),
			})
		}
	}

	if err := reader.Err(); err != nil {
		return nil, reject("not readable: %v", err)
	}
	if len(samples) != count {
		return nil, reject("%d rows for %d samples", len(samples), count)
	}
	return samples, nil
}

// limitedAllocator panics once its allocation budget is exceeded.
type limitedAllocator struct{ remaining int }

func (a *limitedAllocator) charge(n int) {
	a.remaining -= n
	if n < 0 || a.remaining < 0 {
		panic("more memory than rows need")
	}
}

func (a *limitedAllocator) Allocate(size int) []byte {
	a.charge(size)
	return memory.DefaultAllocator.Allocate(size)
}

func (a *limitedAllocator) Reallocate(size int, b []byte) []byte {
	a.charge(size)
	return memory.DefaultAllocator.Reallocate(size, b)
}

func (a *limitedAllocator) Free(b []byte) { memory.DefaultAllocator.Free(b) }
