-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE)

-- name: sampleByResult(columns, error, rows)
-- A pseudorandom sample of the rows whose error is above the mean, and one of the others.
-- example: columns = id
-- example: error = loss
-- example: rows = 10
WITH _hone_errors AS NOT MATERIALIZED (
	SELECT {error} AS _hone_error, hash(row_number() OVER ()) AS _hone_order, {columns}
	FROM evals
), _hone_results AS NOT MATERIALIZED (
	SELECT _hone_error > (SELECT avg(_hone_error) FROM _hone_errors WHERE isfinite(_hone_error)) AS _hone_fails, *
	FROM _hone_errors
	WHERE isfinite(_hone_error)
)
(SELECT * EXCLUDE (_hone_error, _hone_order) FROM _hone_results WHERE _hone_fails ORDER BY _hone_order LIMIT $rows)
UNION ALL
(SELECT * EXCLUDE (_hone_error, _hone_order) FROM _hone_results WHERE NOT _hone_fails ORDER BY _hone_order LIMIT $rows)
