package records

import (
	"bytes"
	"context"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"hone/internal/humanize"
)

func decodeParquet(content []byte) (_ []Record, err error) {
	defer recoverAs(&err)
	table, err := pqarrow.ReadTable(context.Background(), bytes.NewReader(content), nil,
		pqarrow.ArrowReadProperties{}, memory.DefaultAllocator)
	if err != nil {
		return nil, err
	}
	defer table.Release()
	return rowsOf(array.NewTableReader(table, 0))
}

// decodeArrow reads a stream, as Hugging Face's datasets saves it, or a file, which has a stream after its signature.
func decodeArrow(content []byte) (_ []Record, err error) {
	defer recoverAs(&err)
	content = bytes.TrimPrefix(content, []byte("ARROW1\x00\x00"))
	reader, err := ipc.NewReader(bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	return rowsOf(reader)
}

// recoverAs reports the panic with which the library rejects some files.
func recoverAs(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("it is damaged: %v", cause)
	}
}

func rowsOf(reader array.RecordReader) (rows []Record, _ error) {
	defer reader.Release()
	for reader.Next() {
		batch := reader.RecordBatch()
		for i := range int(batch.NumRows()) {
			row := Record{}
			for c, column := range batch.Columns() {
				value, err := valueOf(column, i)
				if err != nil {
					return nil, fmt.Errorf("row %d, column %s: %w", len(rows)+1, batch.ColumnName(c), err)
				}
				row[batch.ColumnName(c)] = value
			}
			rows = append(rows, row)
		}
	}
	return rows, reader.Err()
}

func valueOf(column arrow.Array, row int) ([]byte, error) {
	isFloat := arrow.IsFloating(column.DataType().ID())
	if column.IsNull(row) || (isFloat && column.ValueStr(row) == "NaN") {
		return []byte("null"), nil
	}

	value, err := humanize.JSON(column.GetOneForMarshal(row))
	if isFloat && !bytes.ContainsAny(value, `.e"`) { // a reader would take it for an integer
		value = append(value, ".0"...)
	}
	return value, err
}
