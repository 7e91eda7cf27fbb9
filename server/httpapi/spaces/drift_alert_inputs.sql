-- name: newValuesOfOutcomes(schema, since)
-- The values without a level in the real outcomes of the seven model versions that were evaluated last, which are a
-- week of a nightly job. total counts all those outcomes.
-- example: since = '2026-12-01'
WITH counted AS MATERIALIZED (
	SELECT model_line, model_version, new_values, count(*) AS n, max(posted_at) AS latest
	FROM "$schema".outcomes
	WHERE origin = 'real' AND posted_at >= $since::TIMESTAMPTZ
		AND (_captured_at IS NULL OR _captured_at >= $since::TIMESTAMPTZ)
	GROUP BY ALL
), models AS (
	SELECT model_line, model_version FROM counted GROUP BY ALL ORDER BY max(latest) DESC LIMIT 7
), recent AS (
	SELECT new_values, n, sum(n) OVER () AS total FROM counted SEMI JOIN models USING (model_line, model_version)
), named AS (
	SELECT unnest(json_keys(new_values)) AS factor, * FROM recent WHERE new_values IS NOT NULL
)
SELECT factor, new_values->>factor AS value, sum(n)::DOUBLE AS examples, any_value(total)::DOUBLE AS total
FROM named
GROUP BY factor, value
ORDER BY examples DESC, factor, value

-- name: hasOnlyOldCaptures(schema, since)
-- Whether observations were posted since a time, but all are of outcomes that were captured before it.
-- example: since = '2026-12-01'
SELECT coalesce(bool_and(_is_captured AND _from < $since::TIMESTAMPTZ), false)
FROM "$schema"._observations
WHERE posted_at >= $since::TIMESTAMPTZ

-- name: listNewValues(schema)
-- The query in an alert's command.
SELECT new_values, count(*) AS outcomes FROM "$schema".outcomes WHERE new_values IS NOT NULL GROUP BY 1 ORDER BY 2 DESC

-- name: versionAtPost(space)
-- The version of the space that was the latest when an observation was posted.
-- within: SELECT {} FROM s._observations
(SELECT max(v.version) FROM main.spaces v WHERE v.space = $space AND v.sequence <= _observations._sequence)
