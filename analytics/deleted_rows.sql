-- example: table = s.samples

-- name: may_have_run(table, rows, schema, kind)
-- Whether a table has deleted rows, and at least a number of rows in all. estimated_size includes the deleted ones.
-- example: rows = 1
SELECT estimated_size >= $rows AND estimated_size > (SELECT count(*) FROM {table})
FROM duckdb_tables()
WHERE schema_name = $schema AND table_name = $kind

-- name: runs_with_deleted_rows(table, window_rows, min_deleted, min_windows)
-- The first and the last window of each run of windows with deleted rows, from the end of the table.
-- example: window_rows = 1
-- example: min_deleted = 1
-- example: min_windows = 1
WITH windows AS (
	SELECT rowid // $window_rows AS number
	FROM {table}
	GROUP BY ALL
	HAVING max(rowid) - min(rowid) + 1 - count(*) >= $min_deleted
), runs AS (
	-- This difference is the same for consecutive windows.
	SELECT number, number - row_number() OVER (ORDER BY number) AS run
	FROM windows
)
SELECT min(number) AS first, max(number) AS last
FROM runs
GROUP BY run
HAVING count(*) >= $min_windows
ORDER BY first DESC

-- name: copy_rows(table, columns, condition)
-- example: columns = campaign, round
-- example: condition = rowid < 1
INSERT INTO {table} ({columns})
SELECT {columns}
FROM {table}
WHERE {condition}
