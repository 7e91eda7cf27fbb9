-- The queries of this package run on the user's own file, in a private database. Most of their arguments are
-- expressions that Go builds for each column.
-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE, tags VARCHAR[])
-- example: relation = evals

-- name: select(columns, relation)
-- example: columns = id, loss
SELECT {columns}
FROM {relation}

-- name: describe(relation)
-- The columns of a table, view or query.
SELECT column_name AS name, column_type AS type
FROM (DESCRIBE {relation})
