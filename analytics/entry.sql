-- example: value = iou
-- example: columns = weather, _group, "group" AS _name, loss, NOT correct AS _wrong, 0 AS _origin, 1 AS _weight, {measured_columns}
-- example: codes = enum_code(weather)::UBIGINT,

-- name: entry_outcomes(columns, age, sources, schema, condition)
-- The outcomes that count for a learn_from entry. _drawn is the index of the outcome's source in evidenceSources.
-- example: age = map_extract_value(MAP {'1': 0::UTINYINT}, model_version)
-- example: sources = 'target': 0::UTINYINT
-- example: condition = model_line IN ('net')
SELECT *
FROM (
	SELECT {columns}, {age} AS _age, map_extract_value(MAP {{sources}}, _source) AS _drawn
	FROM "$schema".outcomes
	WHERE {condition}
)
WHERE _age IS NOT NULL AND _drawn IS NOT NULL

-- name: measured_columns(value, limit)
-- _value is clamped so that its sums cannot overflow. Failures use _measured, because a threshold may lie outside the
-- clamped range.
-- within: SELECT {} FROM s.outcomes
{value} AS _measured, greatest(least(_measured, $limit), -$limit) AS _value

-- name: metric_range(entry_outcomes, best, quantile, worse)
-- The best value and the cap of a metric among the outcomes of the newest model; NULL if there is none.
-- example: best = quantile_disc(_value, 0.99)
-- example: quantile = 0.01
-- example: worse = <
WITH outcomes AS (
	{entry_outcomes}
), newest AS (
	SELECT _value
	FROM outcomes
	WHERE _age = (SELECT min(_age) FROM outcomes)
)
SELECT
	any_value(_best) AS best,
	quantile_disc(_value, {quantile}) FILTER (_value {worse} _best) AS cap
FROM newest, (SELECT {best} AS _best FROM newest)

-- name: entry_counts(schema, entry_outcomes)
SELECT
	count(*) AS rows,
	count(loss) AS losses,
	(SELECT count(*) FROM "$schema".outcomes) AS space_rows
FROM ({entry_outcomes})

-- name: evidence_columns(origins, micro_units)
-- What evidence needs of an outcome, besides its levels. The importance weight is in micro-units, and is 1 for an
-- outcome that was drawn from the target or has no weight.
-- example: origins = 'real': 0::UTINYINT
-- within: SELECT {} FROM s.outcomes
"group" AS _name,
_group,
loss,
NOT correct AS _wrong,
coalesce(map_extract_value(MAP {{origins}}, origin), 0::UTINYINT) AS _origin,
CASE
	WHEN map_extract_value(MAP {'target': true}, _source) OR importance_weight IS NULL THEN $micro_units
	ELSE greatest(least(round(importance_weight * $micro_units), 1e12), 1)::BIGINT
END AS _weight

-- name: graded_outcomes(failed, severity, entry_outcomes)
-- Adds whether each outcome failed, and how severely.
-- example: failed = _wrong
-- example: severity = _failed
SELECT *, ({failed}) AS _failed, ({severity})::BIGINT AS _severity
FROM ({entry_outcomes})

-- name: evidence_rows(codes, values, graded_outcomes)
-- One row per outcome. _group is the hash of the group's name; groupNumbers numbers the groups afterwards.
-- example: values = _failed::BIGINT, _severity
SELECT {codes} _group, {values}, _age, _drawn, _origin, _weight
FROM ({graded_outcomes})

-- name: preaggregated_evidence_rows(entry_outcomes, codes, sums, graded_outcomes)
-- The columns of evidence_rows, with equal outcomes merged. Groups must be numbered first: a row that is alone in its
-- group gets 0.
-- example: sums = sum(_severity)
WITH names AS (
	{entry_outcomes}
), numbers AS (
	SELECT _name, row_number() OVER (ORDER BY _name) AS _number
	FROM names
	-- Group names are long and most occur once, so compare only names whose hash occurs more than once.
	WHERE _group IN (SELECT _group FROM names GROUP BY ALL HAVING count(*) > 1)
	GROUP BY _name
	HAVING count(*) > 1
)
SELECT {codes} coalesce(_number, 0)::UINTEGER, {sums}, _age, _drawn, _origin, _weight
FROM ({graded_outcomes})
LEFT JOIN numbers USING (_name)
GROUP BY ALL
