-- A listing groups and sorts only numbers, and then reads the text of one page's rows. These columns recur:
--
--   _position          a row's address (_reference, _row) as one number
--   _digest            the first 64 bits of a sample's digest
--   _outcomes          the number of the model's outcomes of an example
--   _failures          the number of those that failed
--   _control_failures  the number of the control's outcomes of the example that failed
--
-- example: outcomes = {identified_by_name}
-- example: control = {identified_by_name}
-- example: examples = {grouped_examples}
-- example: condition = true
-- example: sort_column = _digest
-- example: value = _found
-- example: join = {join_gate_scores}
-- example: order = _value NULLS LAST, _position
-- example: columns = *
-- example: levels = [weather::VARCHAR]

-- name: example_summary(outcomes)
-- Whether a model has one outcome for each example, none of which names a group, and a fingerprint of the examples.
SELECT
	count(*) = count(DISTINCT _example) AND bool_and(_group = _example) AS is_simple,
	bit_xor(_example) AS fingerprint
FROM ({outcomes})

-- name: is_simple(example_summary)
-- Whether a set is simple (see Set), given the summaries of all models.
SELECT bool_and(is_simple) AND count(DISTINCT fingerprint) = 1
FROM ({example_summary})

-- name: listed_outcomes(outcomes, condition, in_cell)
-- The model's outcomes as numbers. Bit 31 of _position marks a success, so that among the rows of one post a failure is
-- the minimum.
-- example: in_cell = true
SELECT
	_example,
	_group,
	_failed,
	_reference << 32 | _row | ((1 - _failed)::UBIGINT << 31) AS _position,
	loss AS _loss,
	('0x' || sample[8:23])::UBIGINT AS _digest,
	{in_cell} AS _in_cell
FROM ({outcomes})
WHERE {condition}

-- name: grouped_examples(listed_outcomes, sort_column)
-- One row for each example, with the position of one of its outcomes: a failure, if it has one.
SELECT
	_example,
	count(*)::INTEGER AS _outcomes,
	sum(_failed)::INTEGER AS _failures,
	min(_position) AS _position,
	max({sort_column}) AS {sort_column}
FROM ({listed_outcomes})
GROUP BY _example
HAVING bool_or(_in_cell)

-- name: simple_examples(listed_outcomes, sort_column)
-- Like grouped_examples, for a simple set.
SELECT _group AS _example, 1 AS _outcomes, _failed AS _failures, _position, {sort_column}
FROM ({listed_outcomes})
WHERE _in_cell

-- name: without_control(examples)
SELECT *, 0 AS _control_failures
FROM ({examples})

-- name: with_control(examples, control, condition)
-- The examples that the control has too, with its failures.
FROM ({examples})
JOIN (
	SELECT _example, sum(_failed)::INTEGER AS _control_failures
	FROM ({control})
	WHERE {condition}
	GROUP BY _example
) USING (_example)

-- name: with_simple_control(examples, control)
-- Like with_control, for a simple set.
SELECT *, (_example IN (SELECT _group FROM ({control}) WHERE _failed = 1))::INTEGER AS _control_failures
FROM ({examples})

-- name: example_page(schema, line, version, examples, counts, condition, value, join, order, limit, offset, columns, levels)
-- A page of a model's examples. Each row also has the counts of all examples; an empty page has one row with only
-- those.
-- example: examples = {with_control}
-- example: counts = '': count(*), 'right': count(*) FILTER (_failures = 0)
WITH examples AS MATERIALIZED (
	{examples}
), page AS MATERIALIZED (
	SELECT _position, {value} AS _value, _outcomes, _failures, _control_failures
	FROM examples {join}
	WHERE {condition}
	ORDER BY {order}
	LIMIT $limit OFFSET $offset
), shown AS MATERIALIZED (
	SELECT page.*, model_line, eval_set, example, uri, sample, {levels} AS _levels,
		('0x' || sample[8:23])::UBIGINT AS _prefix
	FROM (SELECT {columns} FROM "$schema".outcomes)
	JOIN page ON _reference = _position >> 32 AND _row = (_position & 2147483647)::UINTEGER
	WHERE model_line = $line AND model_version = $version
), stored AS (
	-- The samples whose files Hone has.
	SELECT DISTINCT _digest
	FROM "$schema".samples
	WHERE _digest IN (SELECT _prefix FROM shown)
)
SELECT
	example AS name,
	if(_digest IS NULL, NULL, sample) AS digest,
	sample IS NOT NULL AS has_sample,
	uri,
	model_line,
	eval_set,
	_levels,
	_value,
	_outcomes,
	_failures,
	_control_failures,
	counts
FROM (SELECT MAP { {counts} } AS counts FROM examples)
LEFT JOIN shown ON true
LEFT JOIN stored ON _digest = _prefix
ORDER BY {order}

-- name: sample_page(schema, condition, value, join, order, limit, offset, columns, levels, place)
-- Like example_page, for the samples that meet a condition.
-- example: place = concat('r', chosen.round)
WITH chosen AS NOT MATERIALIZED (
	SELECT *, _reference << 32 | _row AS _position
	FROM (SELECT {columns} FROM "$schema".samples)
	WHERE {condition}
), page AS (
	SELECT _position, {value} AS _value
	FROM chosen {join}
	ORDER BY {order}
	LIMIT $limit OFFSET $offset
), shown AS (
	SELECT page.*, coalesce(example, {place}) AS name, digest, {levels} AS _levels
	FROM chosen
	JOIN page ON _reference = page._position >> 32 AND _row = (page._position & 4294967295)::UINTEGER
)
SELECT name, digest, _levels, _value, counts
FROM (SELECT MAP {'': count(*)} AS counts FROM chosen)
LEFT JOIN shown ON true
ORDER BY {order}

-- name: join_scores(schema, score, condition)
-- Adds the column _found: the latest score of the sample among those that meet a condition.
-- within: FROM s.samples {}
-- example: score = score
LEFT JOIN (
	SELECT _digest, arg_max("$score", _sequence << 32 | _row) AS _found
	FROM "$schema".scores
	WHERE {condition}
	GROUP BY _digest
) USING (_digest)

-- name: join_gate_scores(schema, gate)
-- Adds the column _found: a gate's score of the sample.
-- within: FROM s.samples {}
-- example: gate = 'sharpness'
LEFT JOIN (
	SELECT _digest, max(try_cast(scores->>$gate AS DOUBLE)) AS _found
	FROM "$schema".samples
	WHERE scores IS NOT NULL
	GROUP BY _digest
) USING (_digest)
