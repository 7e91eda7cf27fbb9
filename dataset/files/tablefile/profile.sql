-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE, tags VARCHAR[])
-- example: relation = evals
-- example: value = loss

-- name: countDistinct(value, relation)
SELECT count(DISTINCT {value})
FROM {relation}

-- name: hasNoDigits(value, relation)
-- example: value = id
SELECT count(*) = 0
FROM {relation}
WHERE regexp_matches({value}, '[0-9]')

-- name: distinctValues(value, relation, order)
-- The values of an expression as text, with their numbers of rows. order may end in a LIMIT clause. The result's
-- columns are named outside, since an alias would hide a column of the same name from the order.
-- example: order = count(*) DESC, 1 LIMIT 40
FROM (
	SELECT ({value})::VARCHAR, count(*)
	FROM {relation}
	WHERE {value} IS NOT NULL
	GROUP BY {value}
	ORDER BY {order}
) counts(text, rows)

-- name: quantiles(value, relation, probabilities, omitted)
-- The quantiles of an expression's values, without one value unless omitted is NULL.
-- example: probabilities = 0, 0.5, 1
SELECT unnest(quantile_disc({value}, [{probabilities}]))
FROM {relation}
WHERE {value} IS NOT NULL AND {value} IS DISTINCT FROM $omitted

-- name: nextValue(value, relation, bound)
-- The smallest value above a bound, or NULL.
SELECT min({value})
FROM {relation}
WHERE {value} > $bound
