-- name: columnNames
-- The names of all columns, except the internal ones.
SELECT DISTINCT column_name
FROM duckdb_columns()
WHERE NOT starts_with(column_name, '_')
