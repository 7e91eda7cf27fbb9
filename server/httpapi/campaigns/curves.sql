-- name: curves(outcomes, curves)
-- The points of several learning curves: their outcomes, by model version.
-- example: outcomes = FROM s.judged
-- example: curves = unnest([0, 1])
SELECT
	_curve AS curve,
	model_version,
	count(*) AS rows,
	count(DISTINCT "group") AS groups,
	count(*) FILTER (failed) AS failures
FROM (SELECT model_version, "group", failed, {curves} AS _curve FROM ({outcomes}))
GROUP BY ALL

-- name: version_times(position, version, published, sealed)
-- within: VALUES {}
($position, $version, $published::BIGINT, $sealed::BIGINT)

-- name: data_of_versions(version_times, space, line)
-- The time until which each version's samples were committed. That is the publication of its training data or, without
-- a record, its first outcome or its seal. Of the versions with the same data, only the first is listed.
SELECT arg_min(model_version, position) AS model_version, data_until AS first_post
FROM (
	SELECT
		position,
		model_version,
		make_timestamptz(min(if(published > 0, published, least(epoch_us(first_post), sealed)))) AS data_until
	FROM (VALUES {version_times}) times(position, model_version, published, sealed)
	JOIN main.evaluated_on USING (model_version)
	WHERE space = $space AND model_line = $line
	GROUP BY ALL
)
GROUP BY data_until
