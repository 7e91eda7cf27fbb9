-- name: public_columns(table)
-- example: table = s.samples
SELECT COLUMNS('^[^_]') FROM {table}

-- name: create_public_lineage_of(schema, internal_schema)
-- example: schema = main
-- example: internal_schema = s
CREATE MACRO "$schema".lineage_of(_wanted) AS TABLE FROM "$internal_schema".lineage_of(_wanted)

-- name: unavailable_rows(columns, problem)
-- A table whose columns can be listed, but whose rows are an error.
-- example: columns = NULL::VARCHAR AS model_line
SELECT {columns} WHERE error($problem)

-- name: no_part_rows(columns)
-- example: columns = NULL::VARCHAR AS campaign
SELECT {columns} WHERE false

-- name: select_columns(columns, source)
-- example: columns = campaign
-- example: source = s.samples
SELECT {columns}
FROM {source}

-- name: replace_columns(replacements, rows, table)
-- example: replacements = NULL AS campaign
-- example: rows = FROM s.samples
-- example: table = samples
SELECT * REPLACE ({replacements})
FROM ({rows}) "$table"
