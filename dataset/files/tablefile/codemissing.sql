-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE, tags VARCHAR[])

-- name: missingCorrelations(value, error)
-- How a missing value correlates with the error, and with an unknown error.
-- example: value = id
-- example: error = loss
SELECT
	coalesce(corr(missing, error), 0) AS with_error,
	coalesce(corr(missing, (error IS NULL)::INT), 0) AS with_unknown,
	count(*) AS rows
FROM (SELECT ({value} IS NULL)::INT AS missing, {error} AS error FROM evals)
