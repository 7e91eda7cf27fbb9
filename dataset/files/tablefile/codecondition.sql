-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE, tags VARCHAR[])

-- name: examples(id, position, fields, condition, failed, excess, limit)
-- The rows of a slice that failed most, each with its identifier, its position in the file and its values.
-- example: id = id
-- example: position = rowid
-- example: fields = 'loss', loss
-- example: condition = id = 'a17'
-- example: failed = loss > 0
-- example: excess = loss
SELECT {id} AS id, _hone_at AS position, json_object({fields})::VARCHAR AS fields
FROM (
	SELECT *, {position}::BIGINT AS _hone_at
	FROM evals
	WHERE ({condition}) AND {failed}
	ORDER BY {excess} DESC, _hone_at
	LIMIT $limit
)
