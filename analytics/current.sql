-- name: current_outcomes(schema, condition, levels, object, first_posted_at)
-- The newest row of each example and scenario. A row with another scenario, such as a corrected label, supersedes the
-- earlier ones too, unless the example is evaluated in several scenarios. That is so if its first post has several, or
-- if they come from undated outcomes. DuckDB pushes filters on the partition's columns down to the tables.
-- example: condition = true
-- example: levels = weather
-- example: object = 'object'
-- example: first_posted_at = 'first_posted_at'
WITH results AS (
	SELECT *, false AS _corrects FROM "$schema".outcomes WHERE {condition}
	UNION ALL
	SELECT *, true AS _corrects FROM "$schema".corrections WHERE {condition}
), keyed AS (
	SELECT
		*,
		hash(_task, example, "$object", _captured_by) AS _example,
		hash({levels}) AS _scenario,
		coalesce("$first_posted_at", posted_at) AS _time,
		(epoch_us(_time)::HUGEINT << 32) + (_scenario >> 32) AS _ascending,
		(epoch_us(_time)::HUGEINT << 32) + (~_scenario >> 32) AS _descending,
		CASE WHEN NOT _corrects AND _captured_at IS NULL THEN _scenario END AS _undated
	FROM results
), compared AS (
	SELECT
		*,
		lead(_scenario) OVER same_example IS DISTINCT FROM _scenario AS _ends_scenario,
		_sequence = max(_sequence) OVER same_example AS _is_newest,
		-- The two minima have the first post's least scenario, and the complement of its greatest.
		xor(min(_ascending) OVER same_example, min(_descending) OVER same_example) <> 4294967295
			OR min(_undated) OVER same_example <> max(_undated) OVER same_example AS _has_scenarios,
		min(_sequence) OVER same_example AS _first_sequence,
		min(_time) OVER same_example AS _first_time
	FROM keyed
	WINDOW same_example AS (
		PARTITION BY model_line, model_version, eval_set, _captured_at, _example
		ORDER BY _scenario, _sequence, _row
		ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING
	)
)
SELECT *
	EXCLUDE (
		_corrects, _example, _scenario, _time, _ascending, _descending, _undated,
		_ends_scenario, _is_newest, _has_scenarios, _first_sequence, _first_time
	)
	REPLACE (
		if(_corrects, _first_sequence, _sequence) AS _sequence,
		if(_corrects, _first_time, _time) AS posted_at
	)
FROM compared
WHERE _ends_scenario AND (_is_newest OR _has_scenarios)
