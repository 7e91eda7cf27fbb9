-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE, tags VARCHAR[])
-- example: relation = evals

-- name: countRepeats(columns, relation)
-- The number of rows that have the same values in some columns as an earlier row.
-- example: columns = id
SELECT count(*) - count(DISTINCT row({columns}))
FROM {relation}
