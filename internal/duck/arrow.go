package duck

import (
	"context"
	"database/sql"
	"database/sql/driver"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	bindings "github.com/duckdb/duckdb-go-bindings"
	duckdb "github.com/duckdb/duckdb-go/v2"
)

// Batches reads a result as Arrow record batches. It borrows the result, which must outlive it.
type Batches struct {
	Schema *arrow.Schema
	// IsJSON says for each column whether its type is JSON, which the schema shows as a string.
	IsJSON []bool

	result  *bindings.Result
	options bindings.ArrowOptions
}

// NewBatches begins to read a result of the connection. The caller closes the batches.
func NewBatches(conn bindings.Connection, result *bindings.Result) (*Batches, error) {
	b := &Batches{result: result}
	count := bindings.ColumnCount(result)
	types := make([]bindings.LogicalType, count)
	names := make([]string, count)
	for i := range count {
		types[i] = bindings.ColumnLogicalType(result, i)
		defer bindings.DestroyLogicalType(&types[i])
		names[i] = bindings.ColumnName(result, i)
		b.IsJSON = append(b.IsJSON, bindings.LogicalTypeGetAlias(types[i]) == "JSON")
	}

	var err error
	b.Schema, err = ArrowSchema(conn, types, names)
	if err != nil {
		return nil, err
	}
	b.options = bindings.ResultGetArrowOptions(result)
	return b, nil
}

// Close frees the batches' own memory, but not the result.
func (b *Batches) Close() { bindings.DestroyArrowOptions(&b.options) }

// Next returns a batch of up to 2,048 rows, or nil at the end. The caller releases the batch.
func (b *Batches) Next() (arrow.RecordBatch, error) {
	chunk := bindings.FetchChunk(*b.result)
	if chunk.Ptr == nil {
		if problem := bindings.ResultError(b.result); problem != "" {
			return nil, &duckdb.Error{Msg: problem}
		}
		return nil, nil
	}
	defer bindings.DestroyDataChunk(&chunk)

	if bindings.DataChunkGetSize(chunk) == 0 {
		return nil, nil
	}
	return convertChunk(b.options, chunk, b.Schema)
}

// ReadArrow runs a query and calls each with every record batch. A batch is valid only during the call.
func ReadArrow(
	ctx context.Context, conn *sql.Conn, statement string, args []any, each func(arrow.RecordBatch) error,
) error {
	named := make([]driver.NamedValue, len(args))
	for i, arg := range args {
		named[i] = driver.NamedValue{Ordinal: i + 1, Value: arg}
	}

	return conn.Raw(func(raw any) error {
		driverConn := raw.(*duckdb.Conn)
		rows, err := driverConn.QueryContext(ctx, statement, named)
		if err != nil {
			return err
		}
		defer rows.Close()

		result, err := nativeResult(rows)
		if err != nil {
			return err
		}
		return duckdb.WithNativeConnection(driverConn, func(native bindings.Connection) error {
			return readResult(ctx, native, result, each)
		})
	})
}

func readResult(
	ctx context.Context, conn bindings.Connection, result *bindings.Result, each func(arrow.RecordBatch) error,
) error {
	batches, err := NewBatches(conn, result)
	if err != nil {
		return err
	}
	defer batches.Close()

	for ctx.Err() == nil {
		batch, err := batches.Next()
		if batch == nil {
			return err
		}

		err = each(batch)
		batch.Release()
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// CreateView creates a view of Arrow data in the connection's default database. The caller calls release once it has
// dropped the view.
func CreateView(conn *sql.Conn, name string, reader array.RecordReader) (release func(), err error) {
	err = conn.Raw(func(raw any) error {
		return duckdb.WithNativeConnection(raw.(*duckdb.Conn), func(native bindings.Connection) (err error) {
			release, err = scanStream(native, name, reader)
			return err
		})
	})
	return release, err
}
