-- name: measurement(seed, control, model, slices, value, summary, is_anonymous, folds, first, end)
-- The figures of one seed's two models, by slice and by the fold that is left out: each of first to end - 1 in turn.
-- See Request.measure and cell.
-- example: control = {identified_by_name}
-- example: model = {identified_by_name}
-- example: slices = '', 'weather=' || weather::VARCHAR
-- example: value = iou
-- example: summary = avg(_value)
-- example: is_anonymous = false
-- example: first = -1
-- example: end = 20
WITH outcomes AS NOT MATERIALIZED (
	-- Reading the outcomes twice takes far less memory than keeping their lists of slices.
	SELECT
		_side,
		_example,
		{value} AS _value,
		if("group" <> example, hash("group"), _example) AS _group,
		coalesce(_source = 'target', false) AS _target,
		{is_anonymous} AS _anonymous,
		[{slices}] AS _slices
	FROM (SELECT 0 AS _side, * FROM ({control}) UNION ALL SELECT 1, * FROM ({model}))
), examples AS (
	SELECT _example, min(_group) AS _group, bool_and(_target) AS _target, min(_side) < max(_side) AS _paired,
		min(_side) AS _first_side, bool_or(_anonymous) AS _anonymous, count(*) AS _rows
	FROM outcomes
	GROUP BY _example
), counted AS (
	-- As for accuracy, only the examples that were drawn from the target count, unless there are too few.
	-- Anonymous examples have no pairs, so the sides divide them into folds independently, but alike in all seeds.
	SELECT
		*,
		sum(_rows) OVER (PARTITION BY _group) <= 2 AND count(*) OVER (PARTITION BY _group) = 1 AS _is_single,
		(dense_rank() OVER (ORDER BY _group) - 1) % $folds AS _control_fold,
		(dense_rank() OVER (ORDER BY if(_anonymous, hash(_group), _group)) - 1) % $folds AS _model_fold
	FROM examples
	WHERE (_paired OR _anonymous) AND (_target OR (SELECT count(*) FROM examples WHERE _paired AND _target) < 2)
), sliced AS (
	SELECT counted.*, _side, _value, if(_side = 0, _control_fold, _model_fold) AS _fold, unnest(_slices) AS _slice
	FROM outcomes
	JOIN counted USING (_example)
)
SELECT
	$seed AS seed,
	_slice,
	_omitted,
	{summary} FILTER (_side = 0) AS control,
	{summary} FILTER (_side = 1) AS model,
	-- DISTINCT takes most of the memory, so a group that has one row on each side is counted without it.
	count_if(_is_single AND _side = _first_side)
		+ count(DISTINCT _group) FILTER (_omitted < 0 AND NOT _is_single) AS groups,
	(SELECT count(*) FROM counted) AS examples,
	(
		SELECT [count(*) FILTER (_first_side = 1), count(*) FILTER (_first_side = 0)]
		FROM examples
		WHERE NOT _paired AND (_target OR (SELECT count(*) FROM examples WHERE _paired AND _target) < 2)
	) AS missing,
	bool_or(NOT _target) AS off_target
FROM sliced, range($first, $end) AS folds (_omitted)
WHERE _slice IS NOT NULL AND _fold <> _omitted
GROUP BY _slice, _omitted
HAVING control IS NOT NULL AND model IS NOT NULL

-- name: known_factors(outcomes, names, has_values)
-- example: names = ['weather']
-- example: has_values = count(weather) > 0
SELECT unnest(list_where($names, [{has_values}]))
FROM ({outcomes})
