-- In this package, a line break follows each condition that a user may have written. It ends a trailing comment.
-- example: table = outcomes
-- example: condition = example = 'a17'

-- name: matchesByPart(schema, table, condition)
-- The number of matching rows in each part of a table.
SELECT _reference, count(*) AS _matches
FROM "$schema"."$table"
WHERE (
	{condition}
)
GROUP BY _reference
ORDER BY _reference

-- name: matchingRows(schema, table, condition, model, first_part, last_part, word_rows)
-- The numbers of the matching rows in a range of parts, as a bitmap for each part and model version.
-- example: model = model_line AS _line, model_version AS _version
WITH matching AS (
	FROM "$schema"."$table"
	WHERE (
		{condition}
	)
),
words AS (
	SELECT
		_reference,
		{model},
		(_row // $word_rows)::BIGINT AS _word,
		bit_or(1::BIGINT << (_row % $word_rows)::BIGINT) AS _bits
	FROM matching
	WHERE _reference BETWEEN $first_part AND $last_part
	GROUP BY ALL
)
SELECT _reference, _line, _version, list([_word, _bits] ORDER BY _word) AS bitmap
FROM words
GROUP BY _reference, _line, _version
ORDER BY _reference, _line, _version

-- name: isRelatedTo(schema, table, condition)
-- The condition that a correction or an epoch's row matches a condition on outcomes, or has the model and the example
-- of an outcome that does.
-- within: FROM s.corrections WHERE {}
(_reference << 32) + _row IN (
	SELECT (_reference << 32) + _row
	FROM "$schema"."$table" outcomes
	WHERE (
		{condition}
	)
) OR hash(model_line, model_version, _task, eval_set, example, "object", _captured_at, _captured_by) IN (
	SELECT hash(model_line, model_version, _task, eval_set, example, "object", _captured_at, _captured_by)
	FROM "$schema".outcomes
	WHERE (
		{condition}
	)
)
