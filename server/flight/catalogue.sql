-- A result's columns have the names that Flight SQL gives them. A filter that is NULL or empty matches everything.

-- name: visible_tables(catalogs, catalog, schema_pattern)
-- The tables and views, except internal ones, that match a catalog and a schema.
-- example: catalogs = ['hone', 'temp']
FROM (
	SELECT database_name AS catalog_name, schema_name AS db_schema_name, table_name, 'TABLE' AS table_type
	FROM duckdb_tables()
	UNION ALL
	SELECT database_name, schema_name, view_name, 'VIEW'
	FROM duckdb_views()
	WHERE NOT internal
)
WHERE catalog_name IN $catalogs
	AND NOT starts_with(table_name, '_')
	AND coalesce($catalog, '') IN ('', catalog_name)
	AND db_schema_name LIKE coalesce(nullif($schema_pattern, ''), '%') ESCAPE '\'

-- name: schemas(visible_tables)
SELECT DISTINCT catalog_name, db_schema_name
FROM ({visible_tables})
ORDER BY ALL

-- name: tables(visible_tables, table_pattern, types)
-- example: types = ['VIEW']
FROM ({visible_tables})
WHERE table_name LIKE coalesce(nullif($table_pattern, ''), '%') ESCAPE '\'
	AND ($types = [] OR table_type IN $types)
ORDER BY ALL

-- name: all_rows(catalog, schema, table)
-- example: catalog = hone
-- example: table = samples
FROM "$catalog"."$schema"."$table"

-- name: columns
-- The SQL type, without its parameters, and the comment of every column.
SELECT
	database_name,
	schema_name,
	table_name,
	column_name,
	split_part(data_type, '(', 1) AS type,
	coalesce(comment, '') AS comment
FROM duckdb_columns()
