-- name: gate_sort_keys(schema, condition)
-- The sort keys of the gates that scored some samples. The gates of a campaign score every sample alike, so the latest
-- samples have all names.
-- example: condition = true
SELECT DISTINCT 'gate:' || unnest(json_keys(scores)) AS key
FROM (
	SELECT scores
	FROM "$schema".samples
	WHERE scores IS NOT NULL AND {condition}
	ORDER BY _sequence DESC
	LIMIT 500
)
ORDER BY key
LIMIT 50
