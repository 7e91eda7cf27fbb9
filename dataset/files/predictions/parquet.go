package predictions

import (
	"context"
	"fmt"
	"os"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"hone/internal/lists"
)

// scanParquet reads a few rows at a time. It counts their cells as text, because Parquet compresses repetitions away.
func (s *scanner) scanParquet(ctx context.Context, content *os.File) (err error) {
	const batchRows, leastRowBytes = 256, 16

	defer func() {
		if cause := recover(); cause != nil { // the library rejects some files with a panic
			err = fmt.Errorf("it is damaged: %v", cause)
		}
	}()
	properties := parquet.NewReaderProperties(memory.DefaultAllocator)
	properties.BufferedStreamEnabled = true
	stored, err := file.NewParquetReader(content, file.WithReadProps(properties))
	if err != nil {
		return err
	}
	if stored.NumRows() > maxBytes/leastRowBytes {
		return errTooLarge
	}
	table, err := pqarrow.NewFileReader(stored, pqarrow.ArrowReadProperties{BatchSize: batchRows}, memory.DefaultAllocator)
	if err != nil {
		return err
	}
	batches, err := table.GetRecordReader(ctx, nil /* all columns */, nil /* all row groups */)
	if err != nil {
		return err
	}
	defer batches.Release()

	columns := s.layouts.of(lists.Map(batches.Schema().Fields(), func(field arrow.Field) string { return field.Name }))
	for batches.Next() {
		if err := s.addBatch(ctx, columns, batches.RecordBatch()); err != nil {
			return err
		}
	}
	return batches.Err()
}

func (s *scanner) addBatch(ctx context.Context, columns *layout, batch arrow.RecordBatch) error {
	cells := make([]value, batch.NumCols())
	for i := range int(batch.NumRows()) {
		size := 0
		for c, column := range batch.Columns() {
			cells[c] = value{}
			if column.IsValid(i) {
				cells[c].text = column.ValueStr(i) // a list or a struct is JSON
			}
			size += len(cells[c].text) + 1
		}

		s.held = 0
		if err := s.count(ctx, size); err != nil {
			return err
		}
		if _, err := s.add(columns, cells); err != nil {
			return err
		}
	}
	return nil
}
