package sqlfile

import (
	"cmp"
	"context"
	"database/sql"
	"encoding"
	"fmt"
	"time"
)

// Querier is a database, a connection or a transaction.
type Querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
}

// ScanRow runs a query, and reads its first row as [Scan] does. Fields without a column keep their values. It returns
// [sql.ErrNoRows] if there is no row.
func ScanRow[T any](ctx context.Context, db Querier, row *T, query string, args ...any) error {
	rows, err := db.QueryContext(ctx, query, args...)
	if err != nil {
		return err
	}
	defer rows.Close()

	if !rows.Next() {
		return cmp.Or(rows.Err(), sql.ErrNoRows)
	}
	columns, _ := rows.Columns() // fails only if the rows are closed, and Scan then says why
	paths, err := fieldPaths[T](columns)
	if err != nil {
		return err
	}
	return scanInto(rows, targets(row, paths))
}

// scanInto is rows.Scan, but also parses strings into fields that implement [encoding.TextUnmarshaler].
func scanInto(rows *sql.Rows, pointers []any) error {
	for i, pointer := range pointers {
		switch field := pointer.(type) {
		case *time.Time: // the driver returns a time, not text
		case encoding.TextUnmarshaler:
			pointers[i] = textScanner{field}
		}
	}
	return rows.Scan(pointers...)
}

type textScanner struct{ encoding.TextUnmarshaler }

func (s textScanner) Scan(value any) error { return s.UnmarshalText(fmt.Append(nil, value)) }
