-- name: enums
-- The quoted names of all ENUM columns, and the definitions of their types, each joined into one string.
SELECT
	coalesce(lower(string_agg(DISTINCT '"' || column_name || '"')), '') AS columns,
	coalesce(string_agg(DISTINCT data_type), '') AS types
FROM duckdb_columns()
WHERE database_name = current_database() AND starts_with(data_type, 'ENUM')
