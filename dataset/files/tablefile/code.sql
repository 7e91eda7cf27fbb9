-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE, tags VARCHAR[])

-- name: lossRange(loss)
-- The lowest loss, and the highest finite one.
-- example: loss = loss
SELECT min({loss}) AS low, max({loss}) FILTER (isfinite({loss})) AS high
FROM evals
