-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE, tags VARCHAR[])

-- name: groupSums(key, error)
-- The sums for an analysis of variance of the finite errors, grouped by a key. The result has no row without a group.
-- example: key = id
-- example: error = loss
WITH by_group AS (
	SELECT count(*) AS size, sum(error) AS total, sum(error * error) AS squares
	FROM (SELECT {key} AS key, {error} AS error FROM evals)
	WHERE key IS NOT NULL AND isfinite(error)
	GROUP BY key
)
SELECT
	count(*) AS groups,
	min(size) AS smallest,
	max(size) AS largest,
	sum(size)::DOUBLE AS rows,
	sum(size * size)::DOUBLE AS squared_sizes,
	sum(total) AS sum,
	sum(squares) AS squares,
	sum(total * total / size) AS group_squares
FROM by_group
HAVING groups > 0
