-- name: is_newest_on_real(schema, line, task, metric, versions)
-- The condition that an outcome is of the last of some model versions that has outcomes on real examples.
-- within: FROM s.examined WHERE {}
-- example: versions = ['1', '2']
model_version = (
	SELECT arg_max(model_version, position)
	FROM unnest($versions) WITH ORDINALITY versions(model_version, position)
	SEMI JOIN (
		SELECT DISTINCT model_version
		FROM "$schema".outcomes
		WHERE model_line = $line AND origin = 'real'
			AND ($task = '' OR _task = $task)
			AND ($metric <> '' OR correct IS NOT NULL)
	) USING (model_version)
)

-- name: origins(judged, slices)
-- The counts on real and on synthetic examples in several slices.
-- example: judged = FROM s.examined
-- example: slices = unnest([0, 1])
SELECT
	_slice AS slice,
	origin = 'real' AS is_real,
	min(model_line || '@' || model_version) AS model,
	count(*) AS rows,
	count(DISTINCT "group") AS groups,
	count(*) FILTER (failed) AS failures
FROM (SELECT model_line, model_version, origin, "group", failed, {slices} AS _slice FROM ({judged}))
GROUP BY _slice, origin
ORDER BY slice
