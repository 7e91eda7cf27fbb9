-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE, tags VARCHAR[])
-- example: relation = evals
-- example: raw = id

-- name: texts(raw, relation)
-- A column's text, in a column k, to which the expressions of the candidates refer.
-- within: FROM {}
(SELECT {raw} AS k FROM {relation})

-- name: commonTexts(texts, omit_numbers, max_rows, limit)
-- The most frequent strings among the first rows that have one. max_rows is NULL for all rows.
SELECT k AS text, count(*) AS rows
FROM (
	FROM {texts}
	WHERE k IS NOT NULL AND NOT ($omit_numbers AND coalesce(isfinite(TRY_CAST(k AS DOUBLE)), false))
	LIMIT $max_rows
)
GROUP BY k
ORDER BY rows DESC, k
LIMIT $limit

-- name: unparsedText(texts, parsed)
-- A string that a candidate's expression cannot parse.
-- example: parsed = TRY_CAST(k AS DATE)
SELECT k
FROM {texts}
WHERE k IS NOT NULL AND ({parsed}) IS NULL
LIMIT 1
