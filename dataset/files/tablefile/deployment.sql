-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE, tags VARCHAR[])

-- name: createPooled(columns)
-- The rows of both files. Those of the deployment file have only the shared columns.
-- setup: CREATE TEMP VIEW field AS FROM evals
-- example: columns = id
CREATE VIEW pooled AS
FROM evals
UNION ALL BY NAME
SELECT {columns} FROM field
