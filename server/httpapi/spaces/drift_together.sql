-- name: observations(schema, condition)
-- The selected observations. Their weights are scaled to at most 1, as in observedValues.
-- example: condition = _source = 'line-2'
SELECT *, _things / max(_things / _counted) OVER () AS _scaled_weight
FROM "$schema"._things
WHERE {condition}

-- name: levelPairs(observations, factorPair)
-- The weight of the observations in each pair of known levels. factorPair is the union of that query for all pairs.
WITH observations AS MATERIALIZED ({observations})
FROM ({factorPair})
WHERE first_level IS NOT NULL AND second_level IS NOT NULL
ORDER BY second_factor, first_factor

-- name: factorPair(first_factor, second_factor, first_level, second_level)
-- The part of levelPairs for two factors, which are given by their indices and their level columns.
-- within: WITH observations AS ({observations}) {}
-- example: first_level = weather
-- example: second_level = size__level
SELECT
	$first_factor AS first_factor,
	$second_factor AS second_factor,
	{first_level}::VARCHAR AS first_level,
	{second_level}::VARCHAR AS second_level,
	sum(_scaled_weight) AS things
FROM observations
GROUP BY ALL
