-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE, tags VARCHAR[])
-- example: relation = evals

-- name: writeJSON(columns, relation, file)
-- example: columns = id, loss
-- example: file = 'written.json'
COPY (SELECT {columns} FROM {relation}) TO $file (FORMAT json)

-- name: pairs(first, second, relation)
-- example: first = id
-- example: second = loss::VARCHAR
SELECT {first} AS first, {second} AS second
FROM {relation}

-- name: spellings(text, value, relation, limit)
-- The distinct strings of a column, each with the value that it is read as.
-- example: text = id
-- example: value = TRY_CAST(id AS BOOLEAN)
SELECT DISTINCT {text} AS text, ({value})::VARCHAR AS value
FROM {relation}
LIMIT $limit
