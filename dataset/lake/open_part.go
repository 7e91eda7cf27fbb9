package lake

import (
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	parquetfile "github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
)

// openPart verifies a part's digest and opens it. Rows are read in batches, because a part may not fit in memory. The
// caller closes the reader's ParquetReader.
func (l *Lake) openPart(ctx context.Context, key string) (_ *pqarrow.FileReader, err error) {
	f, err := l.openVerified(ctx, key)
	if err != nil {
		return nil, err
	}

	defer func() {
		if err != nil {
			err = errors.Join(err, f.Close())
		}
	}()

	file, err := parquetfile.NewParquetReader(f,
		parquetfile.WithReadProps(parquet.NewReaderProperties(memory.DefaultAllocator)))
	if err != nil {
		return nil, err
	}
	return pqarrow.NewFileReader(file, pqarrow.ArrowReadProperties{BatchSize: batchRows}, memory.DefaultAllocator)
}

// batchRows is how many rows of a part are decoded at a time.
const batchRows = 8192
