package recordfile

import (
	"bytes"
	"context"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"hone/dataset/files/records"
	"hone/internal/humanize"
)

func (t *Table) decodeParquet(content []byte) (err error) {
	defer recoverAs(&err)
	table, err := pqarrow.ReadTable(context.Background(), bytes.NewReader(content), nil,
		pqarrow.ArrowReadProperties{}, memory.DefaultAllocator)
	if err != nil {
		return err
	}
	defer table.Release()
	return t.addBatches(array.NewTableReader(table, 0))
}

// decodeArrow reads a stream, as Hugging Face's datasets saves it, or a file. Only the footer of a file says where its
// batches are: polars writes no valid stream before it.
func (t *Table) decodeArrow(content []byte) (err error) {
	defer recoverAs(&err)
	if !bytes.HasPrefix(content, ipc.Magic) {
		stream, err := ipc.NewReader(bytes.NewReader(content))
		if err != nil {
			return err
		}
		return t.addBatches(stream)
	}

	file, err := ipc.NewFileReader(bytes.NewReader(content))
	if err != nil {
		return err
	}
	defer file.Close()
	for i := range file.NumRecords() {
		batch, err := file.RecordBatch(i)
		if err == nil {
			err = t.addBatch(batch)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// recoverAs reports the panic with which the library rejects some files.
func recoverAs(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("it is damaged: %v", cause)
	}
}

func (t *Table) addBatches(reader array.RecordReader) error {
	defer reader.Release()
	for reader.Next() {
		if err := t.addBatch(reader.RecordBatch()); err != nil {
			return err
		}
	}
	return reader.Err()
}

func (t *Table) addBatch(batch arrow.RecordBatch) error {
	for i := range int(batch.NumRows()) {
		row := records.Record{}
		for c, column := range batch.Columns() {
			value, err := valueOf(column, i)
			if err != nil {
				return fmt.Errorf("row %d, column %s: %w", len(t.Rows)+1, batch.ColumnName(c), err)
			}
			row[batch.ColumnName(c)] = value
		}
		t.Rows = append(t.Rows, row)
	}
	return nil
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
