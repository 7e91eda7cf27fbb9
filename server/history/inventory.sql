-- name: inventory(schema, line, versions, stream_hash, has_measures)
-- Describes some versions' outcomes twice: by day, and by set, task and source. A correction changes the
-- checksum. has_measures has an aggregate for each measure. readInventory reads the columns by position.
-- example: versions = '1', '2'
-- example: has_measures = bool_or(iou IS NOT NULL)
WITH results AS (
	SELECT *, false AS _corrects FROM "$schema".outcomes
	UNION ALL
	SELECT *, true FROM "$schema".corrections
), keyed AS (
	SELECT
		*,
		_captured_at IS NOT NULL AS _is_dated,
		floor(epoch_us(_captured_at) / 86400000000)::BIGINT * 86400000000 AS _day
	FROM results
	WHERE model_line = $line AND model_version IN ({versions}) AND origin = 'real' AND _source = 'target'
)
SELECT
	model_version,
	_task,
	_captured_by,
	eval_set,
	{stream_hash},
	grouping(_day) = 0,
	_is_dated,
	bool_or(_corrects),
	coalesce(max(_day), 0),
	count(*),
	sum(_sequence)::BIGINT,
	min(_sequence)::BIGINT,
	epoch_us(min(posted_at)),
	{has_measures}
FROM keyed
GROUP BY model_version, _is_dated, GROUPING SETS ((_day), (_task, _captured_by, eval_set))

-- name: stream_hash
-- Identifies an outcome's entry in the inventory. It is faster to read than the four texts.
-- within: SELECT {} FROM s.outcomes
hash(model_version, _task, _captured_by, eval_set)

-- name: hasMeasure(loss)
-- The square of a loss must be finite.
-- example: loss = iou
-- within: SELECT {} FROM s.outcomes
coalesce(bool_or(abs({loss}) < 1e100), false)
