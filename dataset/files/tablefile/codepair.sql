-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE, tags VARCHAR[])
-- setup: CREATE TEMP VIEW baseline AS FROM evals

-- name: copyBaseline(columns, condition, file)
-- Writes the baseline's rows to a file, from which the other model's database reads them.
-- example: columns = id, loss
-- example: condition = true
-- example: file = 'baseline.parquet'
COPY (SELECT {columns} FROM evals WHERE {condition}) TO $file

-- name: pairRows(error, same_example)
-- Sets each row's baseline error to that of the same example.
-- example: error = loss
-- example: same_example = evals.id = baseline.id
UPDATE evals
SET {error} = baseline.{error}
FROM baseline
WHERE {same_example}

-- name: isUniqueKey(columns)
-- Whether some columns identify a row on both sides.
-- example: columns = id
SELECT (SELECT count(*) = count(DISTINCT row({columns})) FROM evals)
	AND (SELECT count(*) = count(DISTINCT row({columns})) FROM baseline)
