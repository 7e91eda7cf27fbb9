-- name: outcomes(schema, line, version, task, failed, required)
-- A model's outcomes that have a value in the column required. If task is NULL, those of all tasks.
-- example: failed = NOT correct
-- example: required = _failed
SELECT *, ({failed})::INTEGER AS _failed
FROM "$schema".outcomes
WHERE model_line = $line AND model_version = $version
	AND "$required" IS NOT NULL
	AND ($task IS NULL OR coalesce(_task, '') = $task)

-- name: current_outcomes(schema, table, line, version, failed, required, only_dated)
-- Like outcomes, for all tasks, and with corrections applied.
-- example: failed = NOT correct
-- example: table = current_outcomes
-- example: required = example
-- example: only_dated = true
SELECT *, ({failed})::INTEGER AS _failed
FROM "$schema"."$table"
WHERE model_line = $line AND model_version = $version AND "$required" IS NOT NULL
	AND (NOT $only_dated OR _captured_at IS NOT NULL)

-- name: gate_table(schema, of_models)
-- The table with the current results of some models. The view is several times slower, and differs only if they
-- have corrections or dated results.
SELECT if(
	EXISTS (FROM "$schema".corrections WHERE {of_models})
		OR EXISTS (FROM "$schema".outcomes WHERE {of_models} AND _captured_at IS NOT NULL),
	'current_outcomes',
	'outcomes'
)

-- name: examined_outcomes(schema, line, version, task, campaign, entry, columns)
-- Like outcomes, but a learn_from entry of a campaign defines a failure.
-- example: columns = *
SELECT {columns}, counts AS _counts, failed::INTEGER AS _failed
FROM "$schema".examined
WHERE model_line = $line AND model_version = $version
	AND campaign = $campaign AND entry = $entry
	AND _failed IS NOT NULL
	AND ($task IS NULL OR coalesce(_task, '') = $task)

-- name: real_outcomes(outcomes)
FROM ({outcomes})
WHERE origin = 'real'

-- name: outcomes_on_set(outcomes, columns, on_set)
-- example: columns = *
-- example: on_set = eval_set = 'test'
SELECT {columns}
FROM ({outcomes})
WHERE {on_set}

-- name: identified_by_name(outcomes_on_set)
-- Adds the column _example to outcomes on a set that no campaign generates.
SELECT *, hash(example) AS _example
FROM ({outcomes_on_set})

-- name: identified_by_place(outcomes_on_set, schema, campaign, place)
-- Adds the column _example to outcomes on the set that a campaign generates.
-- example: campaign = 'c'
-- example: place = concat('r', samples.round)
SELECT outcomes.*, hash(coalesce(
	(SELECT min(seed) FROM main.rounds WHERE campaign = $campaign) || _place,
	concat(coalesce(sample, eval_set), example)
)) AS _example
FROM ({outcomes_on_set}) outcomes
LEFT JOIN (
	-- An outcome names its example either by the place or by the sample's digest.
	WITH places AS (
		SELECT digest AS _sample, {place} AS _place
		FROM "$schema".samples
		WHERE campaign = $campaign AND split = 'evaluation'
	)
	SELECT _sample, _place AS _name, _place FROM places
	UNION ALL
	SELECT _sample, _sample, min(_place) FROM places GROUP BY _sample
) ON sample = _sample AND example = _name

-- name: rebinned(level, value, bins, edges, absent)
-- A numeric factor's current bin. A condition for each bin would exceed a query's memory limit in a large space.
-- within: SELECT {} FROM s.outcomes
-- example: level = weather
-- example: value = loss
-- example: bins = ['low', 'high']
-- example: edges = '[0, 1, 2]'
CASE
	WHEN {level}::VARCHAR = $absent OR {level}::VARCHAR IN $bins THEN {level}::VARCHAR
	ELSE $bins[len(list_filter($edges::DOUBLE[], lambda _edge: _edge <= "$value"))]
END AS {level}
