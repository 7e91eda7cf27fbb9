-- name: matchingExamples(schema, space, condition, word_rows)
-- The positions of the examples of a space's label requests that match a condition, as one bitmap.
-- The condition may refer to the column example and to the table samples.
-- example: condition = {namedBy}
WITH samples AS (FROM "$schema".samples)
SELECT list([_word, _bits] ORDER BY _word) AS bitmap
FROM (
	SELECT _position // $word_rows AS _word, bit_or(1::BIGINT << (_position % $word_rows)) AS _bits
	FROM (SELECT example, version, _position FROM temp.main.label_requests WHERE space = $space)
	WHERE (
		{condition}
	)
	GROUP BY _word
)

-- name: namedBy(condition)
-- The condition that an example has the name of a sample that matches another condition. An import drops a file's
-- extension, and a label request may not have. A queued request, which has a version, names its examples exactly: as a
-- dataset of answers does, or as EXAMPLE@DATASET@VERSION.
-- within: WITH samples AS (FROM s.samples) FROM temp.main.label_requests WHERE {}
-- example: condition = campaign = 'photos'
(
	example IN (SELECT example FROM samples WHERE example IS NOT NULL AND ({condition}))
	OR version IS NULL AND regexp_replace(example, '[.][^./]*$', '') IN (
		SELECT example FROM samples WHERE example IS NOT NULL AND ({condition})
	)
	OR example IN (
		SELECT example || '@' || campaign || '@' || round FROM samples WHERE example IS NOT NULL AND ({condition})
	)
)

-- name: sameQueuedExamples(schema, answers, is_erased)
-- The other samples that are the same example of a label queue as an erased one: the imported original, and its copies
-- with each of its labels in the datasets of answers.
-- example: answers = 'photos.answers'
-- example: is_erased = digest = ''
WITH named AS (
	SELECT digest, if(campaign IN ({answers}), example, example || '@' || campaign || '@' || round) AS queued_name
	FROM "$schema".samples
	WHERE example IS NOT NULL
)
SELECT DISTINCT digest
FROM named
WHERE queued_name IN (SELECT queued_name FROM named WHERE {is_erased}) AND ({is_erased}) IS NOT TRUE
ORDER BY digest
