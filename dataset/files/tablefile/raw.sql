-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE)

-- name: cells(texts, relation)
-- example: texts = id, loss::VARCHAR
-- example: relation = evals
SELECT {texts}
FROM {relation}

-- name: jsonRows(relation)
-- example: relation = evals
SELECT to_json(_whole_row)::VARCHAR
FROM {relation} AS _whole_row
