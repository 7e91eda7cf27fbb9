-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE, tags VARCHAR[])
-- example: relation = evals

-- name: firstRows(columns, relation, limit)
-- The first rows, each as one list of strings.
-- example: columns = left(id, 40)
SELECT [{columns}] AS cells
FROM {relation}
LIMIT $limit

-- name: pointUsage(texts, pattern)
-- Whether all numbers of a column match a pattern, whether any has a point and ends in 0, and one that has a point.
-- Strings from ':' on start with no digit, and need not be cast.
SELECT
	bool_and(regexp_full_match(k, $pattern)) AS all_grouped,
	bool_or(k LIKE '%.%0') AS trailing_zero,
	coalesce(min(k) FILTER (k LIKE '%.%'), '') AS example
FROM {texts}
WHERE k < ':' AND TRY_CAST(k AS DOUBLE) IS NOT NULL
