-- key lists the columns that identify an outcome within a set.
-- example: key = example, weather

-- name: set_outcomes(schema)
-- A model version's outcomes of one task and evaluation set.
-- within: FROM {}
"$schema".outcomes
WHERE model_line = ? AND model_version = ? AND coalesce(_task, '') = ? AND coalesce(eval_set, '') = ?

-- name: posted_sets(key, uses_other_keys, has_factor, schema, object)
-- The counts of each set of a model version's outcomes.
-- example: uses_other_keys = false
-- example: object = 'object'
-- example: has_factor = weather IS NOT NULL
SELECT
	coalesce(_task, '') AS task,
	coalesce(eval_set, '') AS eval_set,
	count(*) AS rows,
	count(DISTINCT hash({key})) AS _distinct,
	-- An example without a name is named by its sample's digest.
	coalesce(bool_or(example = sample), false) AS unnamed,
	coalesce(bool_or(_source = 'mixture'), false) AS mixture,
	bool_or({uses_other_keys}) AS uses_other_keys,
	count("$object") > 0 AS has_objects,
	NOT bool_or({has_factor}) AS factorless
FROM "$schema".outcomes
WHERE model_line = ? AND model_version = ?
GROUP BY ALL
ORDER BY ALL

-- name: count_examples(key, set_outcomes)
-- The number of distinct examples in a set, and the most outcomes that one of them has.
SELECT count(*) AS examples, max(outcomes) AS objects
FROM (
	SELECT count(DISTINCT hash({key})) AS outcomes
	FROM {set_outcomes}
	GROUP BY hash(example, _captured_at, _captured_by)
)

-- name: superseded_rows(rows, key, is_replaced)
-- The rows that a later row with the same key supersedes. voidSuperseded reads these columns from Arrow, by position.
-- example: rows = {set_outcomes}
-- example: is_replaced = false
SELECT _reference::UBIGINT, _row::UINTEGER
FROM {rows}
QUALIFY row_number() OVER (PARTITION BY {key} ORDER BY _sequence DESC, _row DESC) > 1 OR {is_replaced}
ORDER BY ALL

-- name: count_unscored(version_scores)
SELECT count(*)
FROM (SELECT DISTINCT unnest(?::VARCHAR[]) AS sample)
ANTI JOIN (SELECT sample FROM {version_scores}) USING (sample)

-- name: late_outcomes(set_outcomes, captured_between)
-- The last argument is the sequence of the seal.
-- within: FROM {}
{set_outcomes} AND _sequence > ?::UBIGINT AND {captured_between}

-- name: has_repeats(key, set_outcomes, object)
-- example: object = 'object'
SELECT count(*) > count(DISTINCT hash({key})) AS has_repeats, count("$object") > 0 AS has_objects
FROM {set_outcomes}

-- name: results_by_set(schema, line, versions)
-- example: versions = '1', '2'
SELECT
	model_version AS version,
	coalesce(eval_set, '') AS eval_set,
	count(*) FILTER (origin = 'real') AS real_rows,
	min(_sequence) AS first_post,
	max(_sequence) AS last_post
FROM "$schema".outcomes
WHERE model_line = $line AND model_version IN ({versions})
GROUP BY ALL
ORDER BY ALL
