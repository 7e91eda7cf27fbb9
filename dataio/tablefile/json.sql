-- setup: COPY (SELECT 1 AS loss) TO 'rows.json'
-- example: file = 'rows.json'

-- name: jsonStructure(file)
-- The merged structure of all rows of a file, or NULL if it has none.
SELECT if(count(json) > 0, json_group_structure(json)::VARCHAR, NULL)
FROM read_json_objects($file, maximum_object_size = 268435456)

-- name: createFromJSON(table, raw_row, structure, file)
-- A table with a column for each key of the structure. raw_row is empty, or one more column followed by a comma.
-- example: table = part
-- example: raw_row = json::VARCHAR AS raw,
-- example: structure = '{"loss": "DOUBLE"}'
CREATE TABLE {table} AS
SELECT {raw_row} unnest(json_transform(json, $structure))
FROM read_json_objects($file, maximum_object_size = 268435456)
