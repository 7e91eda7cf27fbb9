-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE, tags VARCHAR[])
-- example: relation = evals

-- name: countRows(relation)
SELECT count(*)
FROM {relation}

-- name: keepRows(condition)
-- Deletes the rows that do not satisfy a user's condition. The line break after it ends a trailing comment.
-- example: condition = loss > 0
DELETE FROM evals
WHERE (
	{condition}
) IS NOT TRUE
