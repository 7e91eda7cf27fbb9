-- setup: COPY (SELECT 1 AS loss) TO 'rows.json'
-- example: file = 'rows.json'

-- name: jsonStructure(file)
-- The merged structure of all rows of a file, or NULL if it has none.
SELECT if(count(json) > 0, json_group_structure(json)::VARCHAR, NULL)
FROM read_json_objects($file, maximum_object_size = 268435456)

-- name: createFromJSON(table, other_columns, structure, file)
-- A table with a column for each key of the structure. Each of other_columns is followed by a comma.
-- example: table = part
-- example: other_columns = json::VARCHAR AS raw,
-- example: structure = '{"loss": "DOUBLE"}'
CREATE TABLE {table} AS
SELECT {other_columns} unnest(json_transform(json, $structure))
FROM read_json_objects($file, maximum_object_size = 268435456)
