-- name: insert_mapped(table, columns, expressions, source)
-- Inserts the rows of a source, with one expression for each column.
-- example: table = s.verdicts
-- example: columns = campaign, weather
-- example: expressions = campaign, weather::VARCHAR
-- example: source = s.samples
INSERT INTO {table}({columns})
SELECT {expressions}
FROM {source}
