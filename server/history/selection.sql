-- name: selected(schema, table, line, source, versions, seals, condition, losses, measures, whole_set, class_prefix)
-- Counts those undated outcomes of some sealed versions that meet a condition, by evaluation. See selectedRow.
-- example: table = outcomes
-- example: versions = '1', '2'
-- example: seals = ('1', 5), ('2', 7)
-- example: condition = weather IN ('fog')
-- example: losses = iou
-- example: measures = 1
WITH measured AS (
	SELECT
		model_version,
		_task,
		eval_set,
		_sequence,
		posted_at,
		example = $whole_set OR starts_with(example, $class_prefix) AS _is_total,
		unnest(range($measures)) AS _measure,
		unnest([{losses}]) AS _value
	FROM "$schema"."$table"
	WHERE model_line = $line AND model_version IN ({versions}) AND origin = 'real' AND _source = 'target'
		AND _captured_at IS NULL AND coalesce(_captured_by, '') = $source AND {condition}
)
SELECT
	model_version AS version,
	_task AS task,
	eval_set,
	_sequence > seal AS is_late,
	if(_sequence > seal, epoch_us(posted_at) // 86400000000, 0) AS day,
	_measure AS measure,
	_measure > 0 AND _is_total AS is_total,
	count(*)::DOUBLE AS rows,
	sum(_value) AS loss,
	sum(_value * _value) AS squares
FROM measured
JOIN (VALUES {seals}) seals(model_version, seal) USING (model_version)
WHERE abs(_value) < 1e100
GROUP BY ALL
