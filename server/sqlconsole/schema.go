package sqlconsole

import (
	"embed"
	"strings"

	"hone/internal/sqlfile"
)

var (
	//go:embed *.sql
	sqlFiles embed.FS
	queries  = sqlfile.MustParse(sqlFiles)
)

var visibleTables = queries.Text("visible_tables")

// TablesQuery lists the tables and views, by the names that queries use.
var TablesQuery = queries.Text("tables", visibleTables)

// SchemaQuery has a row for each table: an object with its name (quoted if SQL requires that), comment and columns,
// each with name, type and comment. The tables of spaces come first.
var SchemaQuery = queries.Text("schema", visibleTables)

// ColumnsQuery returns a query for the columns of a table, named as in TablesQuery.
func ColumnsQuery(table string) string {
	schema, name, found := strings.Cut(table, ".")
	if !found {
		schema = "main"
		name = table
	}
	return queries.Text("columns", unquoted(schema), unquoted(name))
}

func unquoted(name string) string { return strings.ReplaceAll(strings.Trim(name, `"`), `""`, `"`) }
