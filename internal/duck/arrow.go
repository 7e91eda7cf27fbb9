//go:build duckdb_arrow && cgo

package duck

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	duckdb "github.com/duckdb/duckdb-go/v2"
)

// ReadArrow runs a query and calls each with every record batch. A batch is valid only during the call.
func ReadArrow(
	ctx context.Context, conn *sql.Conn, statement string, args []any, each func(arrow.RecordBatch) error,
) error {
	return OpenArrow(ctx, conn, statement, args, func(reader array.RecordReader) error {
		for reader.Next() {
			if err := each(reader.RecordBatch()); err != nil {
				return err
			}
		}
		return reader.Err()
	})
}

// OpenArrow runs a query and calls read with a reader of its result.
func OpenArrow(
	ctx context.Context, conn *sql.Conn, statement string, args []any, read func(array.RecordReader) error,
) error {
	return WithArrow(conn, func(handle *duckdb.Arrow) error {
		reader, err := handle.QueryContext(ctx, statement, args...)
		if err != nil {
			return err
		}
		defer reader.Release()
		return read(reader)
	})
}

// WithArrow calls do with the connection's Arrow interface.
func WithArrow(conn *sql.Conn, do func(*duckdb.Arrow) error) error {
	return conn.Raw(func(raw any) error {
		dc, ok := raw.(driver.Conn)
		if !ok {
			return errors.New("not a driver's connection")
		}
		handle, err := duckdb.NewArrowFromConn(dc)
		if err != nil {
			return err
		}
		return do(handle)
	})
}
