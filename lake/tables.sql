-- name: live_rows(aliases, files, void_conditions)
-- The rows of some parts, without their void rows. Each file and each condition begins a new line.
-- The text is written to the lake as it is.
-- setup: COPY (SELECT 'train' AS domain) TO 'lake.parquet'
-- example: aliases = RENAME (domain AS split)
-- example: files = 'lake.parquet'
-- example: void_conditions = /**/ AND NOT (_filename = 'lake.parquet' AND file_row_number IN (1))
SELECT * EXCLUDE (_filename, file_row_number){aliases} FROM read_parquet([{files}],
	union_by_name = true, filename = '_filename', file_row_number = true) WHERE true{void_conditions}
