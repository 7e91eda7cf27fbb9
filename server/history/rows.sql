-- name: rows(schema, table, line, versions, condition, stream_hash, whole_set, class_prefix, anonymous_prefix, columns)
-- The outcomes of some versions on real examples from deployment. columns has the loss in each measure, and then the
-- columns of a scenario. table.add reads the columns by position.
-- example: table = current_outcomes
-- example: versions = '1', '2'
-- example: condition = true
-- example: columns = iou, weather
SELECT
	{stream_hash},
	hash(example),
	hash("group"),
	coalesce(epoch_us(_captured_at), 0),
	epoch_us(posted_at),
	_sequence::UBIGINT,
	sample IS NOT NULL,
	example = $whole_set,
	starts_with(example, $class_prefix),
	starts_with(example, $anonymous_prefix),
	object IS NOT NULL AND prediction IS NOT NULL AND coalesce(label::VARCHAR, 'none') = 'none',
	{columns}
FROM "$schema"."$table"
WHERE model_line = $line AND model_version IN ({versions}) AND origin = 'real' AND _source = 'target' AND {condition}

-- name: inSlice(condition)
-- example: condition = weather IN ('fog')
-- within: SELECT {} FROM s.outcomes
CASE WHEN {condition} THEN 'yes' END
