-- name: results_where(schema, condition)
-- example: condition = true
SELECT *, false AS _corrects FROM "$schema".outcomes WHERE {condition}
UNION ALL
SELECT *, true AS _corrects FROM "$schema".corrections WHERE {condition}

-- name: has_objects(schema, object)
-- within: SELECT {}
-- example: object = 'object'
(
	EXISTS (FROM "$schema".outcomes WHERE "$object" IS NOT NULL)
	OR EXISTS (FROM "$schema".corrections WHERE "$object" IS NOT NULL)
)

-- name: marked_results(results_where, levels, object, job, unknown_job, first_posted_at)
-- Marks the rows that precede the newest result of an example with objects (C22). A result may span several posts, so a
-- post alone begins none. A result begins with the first row of the example's newest job. It also begins where the
-- example's first true object is repeated, because a job may evaluate twice, and a post may name no job. Undated rows in
-- different scenarios are different results.
-- example: levels = weather
-- example: object = 'object'
-- example: job = 'job'
-- example: first_posted_at = 'first_posted_at'
WITH _placed AS (
	SELECT
		*,
		hash(_task, example, CASE WHEN _captured_at IS NULL THEN hash({levels}) END) AS _image,
		hash("$object", {levels}) AS _outcome,
		(_sequence::UBIGINT << 32) + _row AS _position
	FROM ({results_where})
), _described AS (
	SELECT
		*,
		count("$object") OVER _same_image > 0 AS _has_objects,
		arg_max("$job", _position) FILTER ("$job" <> $unknown_job) OVER _same_image AS _newest_job,
		arg_min(_outcome, _position) FILTER (starts_with("$object", 'true:')) OVER _same_image AS _first_object,
		min(_sequence) OVER _same_image AS _image_sequence,
		min(coalesce("$first_posted_at", posted_at)) OVER _same_image AS _image_time
	FROM _placed
	WINDOW _same_image AS (PARTITION BY model_line, model_version, eval_set, _captured_at, _captured_by, _image)
), _bounded AS (
	SELECT
		*,
		coalesce(min(_position) FILTER ("$job" = _newest_job) OVER _same_image, 0) AS _job_start,
		max(_position) FILTER (_outcome = _first_object AND "$job" IS NOT NULL) OVER _same_image AS _repeat,
		(max(_position, 2) FILTER (_outcome = _first_object) OVER _same_image)[2] AS _before_repeat
	FROM _described
	WINDOW _same_image AS (PARTITION BY model_line, model_version, eval_set, _captured_at, _captured_by, _image)
)
SELECT
	* EXCLUDE (_image, _outcome, _position, _has_objects, _newest_job, _first_object, _job_start, _repeat, _before_repeat),
	_has_objects AND _position < CASE
		WHEN _repeat IS NULL OR _before_repeat IS NULL OR _before_repeat < _job_start THEN _job_start
		WHEN _before_repeat >> 32 = _repeat >> 32 THEN _repeat
		ELSE _repeat >> 32 << 32 -- the start of its post, whose rows may be in any order
	END AS _is_replaced
FROM _bounded

-- name: current_outcomes(results_where, has_objects, marked_results, levels, object, first_posted_at)
-- The newest row of each example and scenario. A row with another scenario, such as a corrected label, supersedes the
-- earlier ones too, unless the example is evaluated in several scenarios. That is so if its first post has several, or
-- if they come from undated outcomes. DuckDB pushes filters on the partition's columns down to the tables.
-- example: levels = weather
-- example: object = 'object'
-- example: first_posted_at = 'first_posted_at'
WITH candidates AS NOT MATERIALIZED (
	{results_where}
), results AS (
	-- A space without objects is spared the sorts of marked_results.
	SELECT *, _sequence AS _image_sequence, posted_at AS _image_time, false AS _is_replaced
	FROM candidates
	WHERE NOT {has_objects}
	UNION ALL
	FROM ({marked_results})
), keyed AS (
	SELECT
		*,
		hash(_task, example, "$object") AS _example,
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
		PARTITION BY model_line, model_version, eval_set, _captured_at, _captured_by, _example
		ORDER BY _scenario, _sequence, _row
		ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING
	)
)
SELECT *
	EXCLUDE (
		_corrects, _example, _scenario, _time, _ascending, _descending, _undated,
		_ends_scenario, _is_newest, _has_scenarios, _first_sequence, _first_time, _image_sequence, _image_time, _is_replaced
	)
	REPLACE (
		if(_corrects, least(_first_sequence, _image_sequence), _sequence) AS _sequence,
		if(_corrects, least(_first_time, _image_time), _time) AS posted_at
	)
FROM compared
WHERE _ends_scenario AND (_is_newest OR _has_scenarios) AND NOT _is_replaced

-- name: last_result(schema)
-- The reference of the latest part with outcomes or corrections. A merged part has a new reference.
SELECT coalesce(max(_reference), 0)
FROM (
	SELECT max(_reference) AS _reference FROM "$schema".outcomes
	UNION ALL
	SELECT max(_reference) FROM "$schema".corrections
)

-- name: has_all_repeats(space, last_result)
-- within: SELECT {}
EXISTS (FROM main._repeats_searched WHERE space = $space AND reference >= ({last_result}))

-- name: listed_repeats(space)
SELECT reference AS _reference, position AS _row FROM main._repeats WHERE space = $space

-- name: competing_results(schema, has_all_repeats, listed_repeats)
-- The rows among which current_outcomes must choose. DuckDB skips a scan whose condition is false for all rows.
SELECT *, false AS _corrects FROM "$schema".outcomes WHERE NOT {has_all_repeats}
UNION ALL
SELECT *, false FROM "$schema".outcomes SEMI JOIN ({listed_repeats}) USING (_reference, _row) WHERE {has_all_repeats}
UNION ALL
SELECT *, true FROM "$schema".corrections

-- name: current_view(schema, has_all_repeats, listed_repeats, first_posted_at, current_outcomes)
-- An example's only row is its current one, so such rows need no sorting, and a LIMIT ends their scan.
-- example: first_posted_at = 'first_posted_at'
SELECT * REPLACE (coalesce("$first_posted_at", posted_at) AS posted_at)
FROM "$schema".outcomes
ANTI JOIN ({listed_repeats}) USING (_reference, _row)
WHERE {has_all_repeats}
UNION ALL
FROM ({current_outcomes})

-- name: repeats_searched(space)
SELECT coalesce(max(reference), 0) FROM _repeats_searched WHERE space = $space

-- name: rows_searched
SELECT coalesce(sum(rows), 0)::BIGINT FROM parts SEMI JOIN _repeats_searched USING (space) WHERE kind = 'outcomes'

-- name: new_results(results_where)
-- The versions and times of capture of some rows.
SELECT
	list(DISTINCT model_version)::VARCHAR[] AS versions,
	coalesce(epoch_us(min(_captured_at)), 0) AS first,
	coalesce(epoch_us(max(_captured_at)), 0) AS last,
	count(_captured_at) < count(*) AS has_undated
FROM ({results_where})

-- name: insert_repeats(space, results_where, object, job)
-- Lists those of some outcomes whose example has a repeated outcome, or rows of several jobs.
-- example: object = 'object'
-- example: job = 'job'
INSERT INTO _repeats
WITH keyed AS NOT MATERIALIZED (
	SELECT
		_reference,
		_row,
		_corrects,
		hash(model_line, model_version, eval_set, _captured_at, _captured_by, _task, example) AS _key,
		hash("$object") AS _object_key,
		hash("$job", _corrects) AS _job_key
	FROM ({results_where})
), counted AS (
	SELECT _key, count(*) AS _rows, any_value(_job_key) AS _job_key FROM keyed GROUP BY _key, _object_key
)
SELECT $space, _reference, _row
FROM keyed
SEMI JOIN (SELECT _key FROM counted GROUP BY _key HAVING max(_rows) > 1 OR min(_job_key) <> max(_job_key)) USING (_key)
WHERE NOT _corrects
EXCEPT
FROM _repeats
