-- name: visible_tables
-- The tables and views that users query, with the first sentence of each one's comment.
SELECT
	schema,
	name,
	if(schema = 'main', name, schema || '.' || name) AS "table",
	rtrim(split_part(comment, '. ', 1), '.') AS comment
FROM (
	SELECT schema_name AS schema, table_name AS name, comment FROM duckdb_tables()
	UNION ALL
	SELECT schema_name, view_name, comment FROM duckdb_views() WHERE NOT internal
)
WHERE NOT starts_with(name, '_')

-- name: tables(visible_tables)
-- See TablesQuery.
SELECT "table", comment
FROM ({visible_tables})
ORDER BY schema <> 'main', schema, name

-- name: schema(visible_tables)
-- See SchemaQuery.
SELECT {
	name: if(
		regexp_full_match(schema, '[A-Za-z_]\w*') AND lower(schema) NOT IN (
			SELECT keyword_name FROM duckdb_keywords() WHERE keyword_category <> 'unreserved'
		),
		"table",
		'"' || replace(schema, '"', '""') || '".' || name
	),
	comment: tables.comment,
	columns: list({name: column_name, type: data_type, comment: fields.comment} ORDER BY column_index)
}
FROM ({visible_tables}) tables
JOIN duckdb_columns() fields ON schema_name = schema AND table_name = name AND NOT starts_with(column_name, '_')
GROUP BY schema, name, "table", tables.comment
ORDER BY schema = 'main', schema, name

-- name: columns(schema, table)
-- See ColumnsQuery.
SELECT column_name AS "column", data_type AS type, comment
FROM duckdb_columns()
WHERE lower(schema_name) = lower($schema) AND lower(table_name) = lower($table) AND NOT starts_with(column_name, '_')
ORDER BY column_index
