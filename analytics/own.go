//go:build duckdb_arrow && cgo

package analytics

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
)

// OwnQuery runs SQL that this program wrote on the view itself, so it needs no copy and no process. It has no sandbox,
// and ignores the reader's [Scope]: the caller must have checked that the reader may see the result. The numbers in the
// rows keep their Go types. One query runs at a time, because it shares the view's memory with decisions.
func (v *View) OwnQuery(ctx context.Context, query string, atLeast uint64) (answer Answer, err error) {
	select {
	case v.own <- struct{}{}:
		defer func() { <-v.own }()
	case <-ctx.Done():
		return Answer{}, ctx.Err()
	}
	answer.Sequence, err = v.read(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, _ map[string]*layout) error {
		ctx, cancel := context.WithTimeout(ctx, v.o.Queries.Time)
		defer cancel()
		return (&statement{text: query}).rows(ctx, conn, query, func(columns []Column) error {
			answer.Columns = columns
			return nil
		}, func(row []any) error {
			answer.Rows = append(answer.Rows, slices.Clone(row))
			return nil
		})
	})
	if err != nil {
		return Answer{}, fmt.Errorf("query: %w", err)
	}
	return answer, nil
}
