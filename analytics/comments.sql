-- name: table_comment
-- The comment of the table with the given name, or NULL.
SELECT max(comment)
FROM duckdb_tables()
WHERE table_name = ?
