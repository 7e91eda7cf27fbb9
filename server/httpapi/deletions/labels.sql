-- name: matchingExamples(schema, space, condition, word_rows)
-- The positions of the examples of a space's label requests that match a condition, as one bitmap.
-- The condition may refer to the column example and to the table samples.
-- example: condition = {namedBy}
WITH samples AS (FROM "$schema".samples)
SELECT list([_word, _bits] ORDER BY _word) AS bitmap
FROM (
	SELECT _position // $word_rows AS _word, bit_or(1::BIGINT << (_position % $word_rows)) AS _bits
	FROM (SELECT example, _position FROM temp.main.label_requests WHERE space = $space)
	WHERE (
		{condition}
	)
	GROUP BY _word
)

-- name: namedBy(condition)
-- The condition that an example has the name of a sample that matches another condition. An import drops a file's
-- extension, and a label request may not have.
-- within: WITH samples AS (FROM s.samples) FROM temp.main.label_requests WHERE {}
-- example: condition = campaign = 'photos'
(
	example IN (SELECT example FROM samples WHERE example IS NOT NULL AND ({condition}))
	OR regexp_replace(example, '[.][^./]*$', '') IN (
		SELECT example FROM samples WHERE example IS NOT NULL AND ({condition})
	)
)
