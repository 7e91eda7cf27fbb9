package route

import (
	"context"

	"hone/internal/sqlfile"
)

// Select runs a query as of sequence atLeast or later, and converts its rows as [sqlfile.Decode] does. The context
// identifies the caller, whose view of the data [Options.Queries] reads (C39).
func Select[T any](ctx context.Context, view Queries, query string, atLeast uint64) ([]T, error) {
	table, err := view.Query(ctx, query, atLeast)
	if err != nil {
		return nil, err
	}
	return sqlfile.Decode[T](table.Columns, table.Rows)
}
