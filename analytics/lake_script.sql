-- example: columns = campaign, round
-- example: table = rounds

-- name: table_checksum(columns, table)
-- A text that changes with the rows of a table, but not with their order.
SELECT concat(count(*), ' ', sum(hash({columns})))
FROM main."$table"

-- name: export_table(columns, table, path)
-- example: path = 'rounds.json'
COPY (SELECT {columns} FROM main."$table") TO $path (FORMAT json, ARRAY true)

-- name: json_file_rows(path, fields)
-- Like json_rows, for a list in a file.
-- setup: COPY (SELECT 'gpu-1' AS worker) TO 'holds.json' (FORMAT json, ARRAY true)
-- example: path = 'holds.json'
-- example: fields = {'worker': 'VARCHAR'}
-- within: SELECT p.worker FROM {}
read_json($path, format = 'array', columns = {fields}) p
