-- name: compare_trials(schema, line, first, second, value, condition, whole_set)
-- Two versions' means over the examples that both have. A figure of a whole set outranks the other rows, and the
-- target's examples outrank those that were chosen for being hard.
-- example: value = correct::DOUBLE
-- example: condition = true
WITH rows AS (
	SELECT
		model_version = $first AS is_first,
		hash(_task, eval_set, example, _captured_at, _captured_by) AS id,
		{value} AS value,
		CASE WHEN example = $whole_set THEN 0 WHEN _source = 'target' THEN 1 ELSE 2 END AS tier
	FROM "$schema".outcomes
	WHERE model_line = $line AND model_version IN ($first, $second) AND {value} IS NOT NULL AND {condition}
), examples AS (
	SELECT id, avg(value) FILTER (is_first) AS a, avg(value) FILTER (NOT is_first) AS b
	FROM rows
	WHERE tier = (SELECT min(tier) FROM rows)
	GROUP BY id
)
SELECT
	-- The order of a sum must not decide between equal models.
	coalesce(round(favg(a) FILTER (b IS NOT NULL), 12), 0) AS first,
	coalesce(round(favg(b) FILTER (a IS NOT NULL), 12), 0) AS second,
	count(a + b) AS shared,
	greatest(count(a), count(b)) AS most
FROM examples
