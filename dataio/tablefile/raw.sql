-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE)

-- name: cells(texts, relation)
-- example: texts = id, loss::VARCHAR
-- example: relation = evals
SELECT {texts}
FROM {relation}
