package comparison

import (
	"context"
	"embed"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/internal/sqlfile"
)

var (
	//go:embed *.sql
	sqlFiles embed.FS
	queries  = sqlfile.MustParse(sqlFiles)
)

// Rows runs a query on a source, and decodes its rows by column name, as [sqlfile.Decode] does.
func Rows[T any](ctx context.Context, s *Source, query string) ([]T, error) {
	table, err := s.Query(ctx, query, s.Sequence)
	if err != nil {
		return nil, err
	}
	return sqlfile.Decode[T](table.Columns, table.Rows)
}

// sqlList separates SQL expressions with commas.
func sqlList(items []string) string { return strings.Join(items, ", ") }

// inList quotes strings for IN (...). Unlike IN with a list in brackets, that lets DuckDB skip row groups.
func inList(items []string) string { return sqlList(lists.Map(items, api.SQLText)) }
