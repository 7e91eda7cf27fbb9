-- name: createFromParquet(view, file)
-- The names of the file's directories do not become columns.
-- setup: COPY (SELECT 1 AS loss) TO 'rows.parquet'
-- example: view = part
-- example: file = 'rows.parquet'
CREATE VIEW {view} AS
FROM read_parquet($file, hive_partitioning = false)
