-- name: attempts(schema)
-- The committed and the rejected samples of a space.
FROM "$schema".samples
UNION ALL BY NAME
FROM "$schema".verdicts

-- name: matchingDigests(attempts, condition, strict)
-- The digests of the rows that match a condition. If strict is true, the result also has the rows for which the
-- condition is NULL.
-- example: condition = samples.weather = 'fog'
SELECT DISTINCT digest, _match
FROM (
	SELECT
		digest,
		(
			{condition}
		)::BOOLEAN AS _match
	FROM ({attempts}) samples
)
WHERE digest IS NOT NULL AND coalesce(_match, $strict)

-- name: columnTypes(attempts)
-- The columns of a query with their types, as the structure that from_json needs for a list of its rows.
SELECT json_array(json_group_object(column_name, column_type))::VARCHAR AS structure
FROM (DESCRIBE FROM ({attempts}))

-- name: rowsFromJSON(rows, structure)
-- A JSON list of objects as a table. The inner unnest makes the rows, and the outer one the columns.
-- example: rows = '[{"round": 1}]'
-- example: structure = '[{"round": "INTEGER"}]'
SELECT unnest(object)
FROM (SELECT unnest(from_json($rows, $structure)) AS object)
