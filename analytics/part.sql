-- setup: COPY (SELECT 'fog' AS weather) TO 'part.parquet'

-- name: part_rows(position, paths)
-- The rows of some parts, with the index of their _file and their _position in it. The sources of the tables' columns
-- refer to the alias p.
-- example: position = file_index AS _file, file_row_number AS _position
-- example: paths = ['part.parquet']
-- within: FROM {}
(SELECT *, {position} FROM read_parquet($paths)) p

-- name: is_not_voided(rows)
-- A voided row is listed as one number: its file's index in the upper 32 bits, and its position in the lower.
-- example: rows = [1]
-- within: FROM {part_rows} WHERE {}
(p._file::UBIGINT << 32) + p._position::UBIGINT NOT IN (SELECT unnest({rows}::UBIGINT[]))
