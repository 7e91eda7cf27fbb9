package sqlconsole

import (
	"fmt"
	"strings"

	"hone/api"
)

// tables is a subquery for the tables and views that users query, with the first sentence of each one's comment.
const tables = `(SELECT schema, name, CASE WHEN schema = 'main' THEN name ELSE schema || '.' || name END AS "table", rtrim(split_part(comment, '. ', 1), '.') AS comment FROM (
	SELECT schema_name AS schema, table_name AS name, comment FROM duckdb_tables() UNION ALL
	SELECT schema_name, view_name, comment FROM duckdb_views() WHERE NOT internal)
	WHERE NOT starts_with(name, '_'))`

// TablesQuery lists the tables and views, by the names that queries use.
const TablesQuery = `SELECT "table", comment FROM ` + tables + ` ORDER BY schema <> 'main', schema, name`

// SchemaQuery has a row for each table: an object with its name (quoted if SQL requires that), comment and columns,
// each with name, type and comment. The tables of spaces come first.
const SchemaQuery = `SELECT {name: CASE WHEN regexp_full_match(schema, '[A-Za-z_]\w*') AND lower(schema) NOT IN (SELECT keyword_name FROM duckdb_keywords() WHERE keyword_category <> 'unreserved')
	THEN "table" ELSE '"' || replace(schema, '"', '""') || '".' || name END, comment: t.comment, columns: list({name: column_name, type: data_type, comment: c.comment} ORDER BY column_index)}
	FROM ` + tables +
	` t JOIN duckdb_columns() c ON schema_name = schema AND table_name = name AND NOT starts_with(column_name, '_')
	GROUP BY schema, name, "table", t.comment ORDER BY schema = 'main', schema, name`

// ColumnsQuery returns a query for the columns of a table, named as in TablesQuery.
func ColumnsQuery(table string) string {
	schema, name, found := strings.Cut(table, ".")
	if !found {
		schema = "main"
		name = table
	}
	return fmt.Sprintf(`SELECT column_name AS "column", data_type AS type, comment FROM duckdb_columns()
		WHERE lower(schema_name) = lower(%s) AND lower(table_name) = lower(%s) AND NOT starts_with(column_name, '_') ORDER BY column_index`,
		api.SQLText(unquoted(schema)), api.SQLText(unquoted(name)))
}

func unquoted(name string) string { return strings.ReplaceAll(strings.Trim(name, `"`), `""`, `"`) }
