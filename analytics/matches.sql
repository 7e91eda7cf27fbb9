-- name: captured_between(first, last)
-- within: FROM s.outcomes WHERE {}
-- example: first = 1
-- example: last = 2
_captured_at BETWEEN make_timestamptz($first::BIGINT) AND make_timestamptz($last::BIGINT)

-- name: is_posted_example(line, version, task, eval_set, captured_between)
-- within: WITH _posted AS (SELECT 'a17') FROM s.outcomes WHERE {}
model_line = $line AND model_version = $version AND coalesce(_task, '') = $task AND coalesce(eval_set, '') = $eval_set
	AND {captured_between} AND example IN (FROM _posted)

-- name: current_results(schema, object, result, current_outcomes)
-- The argument lists the names of the posted examples. readCurrentResults reads the columns by position.
-- example: object = 'object'
-- example: result = correct
WITH _posted AS (SELECT unnest(?::VARCHAR[]))
SELECT
	example,
	coalesce("$object", ''),
	coalesce(_captured_by, ''),
	coalesce(epoch_us(_captured_at), 0),
	_sequence,
	epoch_us(posted_at),
	_reference IN (SELECT _reference FROM "$schema".corrections),
	{result}
FROM ({current_outcomes})
