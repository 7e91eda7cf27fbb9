-- name: alert_examples(schema, examples, limit)
-- The first rows of an alert's query. See failingExample.
-- example: examples = SELECT example, uri, sample FROM s.outcomes
WITH listed AS (
	SELECT *, row_number() OVER () AS _position, try_cast('0x' || sample[8:23] AS UBIGINT) AS _prefix
	FROM ({examples})
), stored AS (
	SELECT _digest FROM "$schema".samples WHERE _digest IN (SELECT _prefix FROM listed)
)
SELECT
	example AS name,
	uri,
	if(_prefix IN (FROM stored), sample, NULL) AS digest,
	sample IS NOT NULL AS has_sample,
	-- The query need not have these columns.
	to_json(listed)->>'eval_set' AS eval_set,
	to_json(listed)->>'label' AS label,
	to_json(listed)->>'prediction' AS prediction
FROM listed
ORDER BY _position
LIMIT $limit
