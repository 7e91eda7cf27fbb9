-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE, tags VARCHAR[])
-- example: expression = loss > 0
-- The line break after a user's expression ends a trailing comment.

-- name: expressionType(expression)
SELECT column_type
FROM (
	DESCRIBE SELECT ({expression}
	) AS e FROM evals
)

-- name: syntaxTree(expression)
-- The syntax tree of an expression as JSON, or an object that describes its syntax error.
-- example: expression = 'loss > 0'
SELECT json_serialize_sql('SELECT (' || $expression || chr(10) || ')')::VARCHAR
