-- name: curves(outcomes, curve)
-- The points of several learning curves. curve is the union of that query for all of them.
-- example: outcomes = FROM s.judged
WITH selected AS ({outcomes})
{curve}

-- name: curve(number, condition)
-- The points of one curve: the outcomes that satisfy its condition, by model version.
-- within: WITH selected AS (FROM s.judged) {}
-- example: condition = _source = 'target'
SELECT
	$number AS curve,
	model_version,
	count(*) AS rows,
	count(DISTINCT "group") AS groups,
	count(*) FILTER (failed) AS failures
FROM selected
WHERE {condition}
GROUP BY ALL
