package tablefile

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"hone/dataset/files/tabletext"
	"hone/internal/duck"
	"hone/internal/lists"
)

// batchRows is how many rows are handed to DuckDB at once.
const batchRows = 8192

// batches adapts next, which returns record batches until io.EOF, to array.RecordReader, the interface through which
// DuckDB reads Arrow data. It owns each batch that next returns, and releases it when it moves on to the following one.
type batches struct {
	ctx     context.Context
	schema  *arrow.Schema
	next    func() (arrow.RecordBatch, error)
	current arrow.RecordBatch
	err     error
}

var _ array.RecordReader = (*batches)(nil)

func (b *batches) Retain()                        {}
func (b *batches) Release()                       {}
func (b *batches) Schema() *arrow.Schema          { return b.schema }
func (b *batches) RecordBatch() arrow.RecordBatch { return b.current }
func (b *batches) Record() arrow.RecordBatch      { return b.current }
func (b *batches) Err() error                     { return b.err }

// Next implements array.RecordReader.
func (b *batches) Next() (more bool) {
	// The Arrow reader may panic on a damaged file; report that as an input error.
	defer func() {
		if p := recover(); p != nil {
			b.err = fmt.Errorf("damaged: %v", p)
			more = false
		}
	}()

	if b.current != nil {
		b.current.Release()
		b.current = nil
	}
	if b.err == nil {
		b.err = b.ctx.Err()
	}
	if b.err != nil {
		return false
	}

	next, err := b.next()
	if errors.Is(err, io.EOF) {
		return false
	}
	b.current = next
	b.err = err
	return err == nil
}

// textBatches returns batches of string columns, with cells trimmed and missing-value markers turned into NULL.
func (f *TableFile) textBatches(ctx context.Context, names []string, next func() (tabletext.Line, error)) *batches {
	fields := lists.Map(names, func(name string) arrow.Field {
		return arrow.Field{Name: name, Type: arrow.BinaryTypes.String, Nullable: true}
	})
	b := &batches{ctx: ctx, schema: arrow.NewSchema(fields, nil)}
	builder := array.NewRecordBuilder(memory.DefaultAllocator, b.schema)
	columns := make([]*array.StringBuilder, len(names))
	for i := range columns {
		columns[i], _ = builder.Field(i).(*array.StringBuilder)
	}

	b.next = func() (arrow.RecordBatch, error) {
		for n := range batchRows {
			r, err := next()
			if errors.Is(err, io.EOF) && n > 0 { // return the last rows now, and io.EOF from the next call
				break
			}
			if err != nil {
				return nil, err
			}

			for i, column := range columns {
				cell := strings.TrimSpace(r.Cells[i])
				isMissing := len(cell) <= maxMarkerLength && f.missing[cell] // the length saves most lookups
				if !isMissing {
					column.Append(cell)
					continue
				}
				column.AppendNull()
				if cell != "" {
					f.countMarker(names[i], cell)
				}
			}
		}

		return builder.NewRecordBatch(), nil
	}

	return b
}

// maxMarkerLength is the maximum length of a missing-value marker.
const maxMarkerLength = 9

// countMarker counts one occurrence of a missing-value marker.
func (f *TableFile) countMarker(column, word string) {
	if f.markerCounts[column] == nil {
		f.markerCounts[column] = make(map[string]int)
	}
	f.markerCounts[column][strings.Clone(word)]++
}

// arrowBatches returns the batches of an Arrow file or stream. DuckDB has no float16, so such columns become float32.
func arrowBatches(ctx context.Context, f *os.File, format string) (b *batches, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("damaged: %v", p)
		}
	}()

	b = &batches{ctx: ctx}
	if format == formatArrowFile { // a file has an index of its batches, whereas a stream is read in sequence
		r, err := ipc.NewFileReader(f)
		if err != nil {
			return nil, err
		}

		at := 0
		b.schema = r.Schema()
		b.next = func() (arrow.RecordBatch, error) {
			if at == r.NumRecords() {
				return nil, io.EOF
			}
			at++
			return r.RecordBatchAt(at - 1)
		}
	} else {
		r, err := ipc.NewReader(f)
		if err != nil {
			return nil, err
		}

		b.schema = r.Schema()
		b.next = func() (arrow.RecordBatch, error) {
			if !r.Next() {
				return nil, cmp.Or(r.Err(), io.EOF)
			}
			r.RecordBatch().Retain() // both r and b release the batch
			return r.RecordBatch(), nil
		}
	}

	b.widenFloat16()
	return b, nil
}

// widenFloat16 converts float16 columns to float32.
func (b *batches) widenFloat16() {
	fields := b.schema.Fields()
	narrow := false
	for i := range fields {
		if fields[i].Type.ID() == arrow.FLOAT16 {
			fields[i].Type = arrow.PrimitiveTypes.Float32
			narrow = true
		}
	}

	if !narrow {
		return
	}

	b.schema = arrow.NewSchema(fields, nil)
	next := b.next
	b.next = func() (arrow.RecordBatch, error) {
		batch, err := next()
		if err != nil {
			return nil, err
		}
		defer batch.Release()

		columns := slices.Clone(batch.Columns())
		for i := range columns {
			if half, ok := columns[i].(*array.Float16); ok {
				columns[i] = toFloat32(half)
				defer columns[i].Release()
			}
		}
		return array.NewRecordBatch(b.schema, columns, batch.NumRows()), nil
	}
}

func toFloat32(half *array.Float16) arrow.Array {
	builder := array.NewFloat32Builder(memory.DefaultAllocator)
	defer builder.Release()
	for i := range half.Len() {
		if half.IsNull(i) {
			builder.AppendNull()
		} else {
			builder.Append(half.Value(i).Float32())
		}
	}
	return builder.NewArray()
}

// createTable creates a table from the batches. DuckDB reads them through a view, which it creates in the default
// database. A database file cannot store that view, so the store's database _views is the default for a moment.
func (b *batches) createTable(ctx context.Context, conn *sql.Conn, table string) error {
	if _, err := conn.ExecContext(ctx, "USE _views"); err != nil {
		return err
	}
	release, err := duck.CreateView(conn, "_arrow", b)
	if err == nil {
		defer release()
	}
	_, resetErr := conn.ExecContext(context.WithoutCancel(ctx), "RESET search_path")
	if err := errors.Join(err, resetErr); err != nil {
		return err
	}

	_, err = conn.ExecContext(ctx, "CREATE TABLE "+table+" AS FROM _views._arrow")
	if b.err != nil { // prefer the original error; DuckDB keeps only its text
		err = b.err
	}
	_, dropErr := conn.ExecContext(context.WithoutCancel(ctx), "DROP VIEW _views._arrow")
	return errors.Join(err, dropErr)
}
