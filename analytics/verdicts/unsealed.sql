-- name: has_dated_outcomes(schema, of_models, on_set)
-- example: on_set = eval_set = 'test'
SELECT EXISTS (
	FROM "$schema".outcomes WHERE {of_models} AND ({on_set}) AND origin = 'real' AND _captured_at IS NOT NULL
)

-- name: unposted_outcomes(old, new, on_set, object)
-- The number of the old model's outcomes that the new model lacks, apart from those before the new model's first day.
-- An object on which the old model fails may be its false detection, so any row of that example suffices.
-- example: old = {outcomes}
-- example: new = {outcomes}
-- example: on_set = eval_set = 'test'
-- example: object = object
WITH results AS (
	SELECT
		_is_new AS is_new,
		hash(split_part(eval_set, '@', 1), _task, example) AS id,
		if(_is_new OR _failed = 0, hash({object}), NULL) AS object,
		epoch_us(_captured_at) // 86400000000 AS day,
		nullif(_captured_by, '') AS camera
	FROM (SELECT *, false AS _is_new FROM ({old}) UNION ALL SELECT *, true FROM ({new}))
	WHERE {on_set}
), posted AS (
	-- An old row may lack any of the three columns.
	SELECT hash(id, object, day, camera) AS key
	FROM results
	WHERE is_new
	GROUP BY id, CUBE (object, day, camera)
)
SELECT count(*)
FROM results
WHERE NOT is_new
	AND (day IS NULL OR day >= (SELECT min(day) FROM results WHERE is_new))
	AND hash(id, object, day, camera) NOT IN (FROM posted)
