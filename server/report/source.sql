-- name: is_newest_on_real(schema, campaign)
-- The condition that an outcome is of the campaign's newest model version with outcomes on real examples.
-- within: FROM s.examined WHERE {}
model_version = (
	SELECT arg_max(model_version, posted_at)
	FROM "$schema".examined
	WHERE campaign = $campaign AND entry = 0 AND origin = 'real'
)

-- name: slice_origins(slice, condition)
-- The counts on real and on synthetic examples in the slice with some index: a part of the query origins.
-- within: WITH judged AS (FROM s.examined) {}
-- example: condition = _source = 'target'
SELECT
	$slice AS slice,
	origin = 'real' AS is_real,
	min(model_line || '@' || model_version) AS model,
	count(*) AS rows,
	count(DISTINCT "group") AS groups,
	count(*) FILTER (failed) AS failures
FROM judged
WHERE {condition}
GROUP BY origin

-- name: origins(judged, slice_origins)
-- example: judged = FROM s.examined
WITH judged AS (
	{judged}
)
{slice_origins}
ORDER BY slice
