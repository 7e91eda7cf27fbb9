package verdicts

import (
	"context"
	"embed"
	"fmt"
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

// EachMatch returns an SQL expression that repeats a row with the index of each condition that it meets. One grouping
// by that index is much cheaper to plan than a subquery for each condition.
func EachMatch(conditions []string) string {
	indices := lists.Tabulate(len(conditions), func(i int) string {
		return fmt.Sprintf("CASE WHEN %s THEN '%d' END", conditions[i], i)
	})

	// DuckDB skips the NULLs faster in a text than in a list.
	return "unnest(('[' || concat_ws(',', " + sqlList(indices) + ") || ']')::INTEGER[])"
}
