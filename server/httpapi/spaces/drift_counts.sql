-- example: condition = _source = 'line-2'
-- example: day = _day

-- name: observedValues(schema, value, condition, day, factors)
-- The observed values of some factors, the most frequent first, with their sources and times in Unix microseconds.
-- A group counts as one item, which is split among its values. The weights are scaled to at most 1. Otherwise an item
-- with weight ten would count as ten independent observations.
-- example: value = value
-- example: factors = ['weather']
WITH reported AS (
	FROM (
		SELECT _source, "group", _count, _weight, _from, _until, {day} AS day, unnest(_values, recursive := true)
		FROM "$schema"._observations
		WHERE {condition}
	)
	WHERE value IS NOT NULL AND list_contains($factors, factor)
), merged AS (
	SELECT factor, value, day, _source, "group", _weight, sum(_count) AS n, min(_from) AS since, max(_until) AS until
	FROM reported
	GROUP BY ALL
), counted AS (
	SELECT
		* REPLACE ({value} AS value),
		if("group" IS NULL, n, n / sum(n) OVER (PARTITION BY factor, day, _source, "group")) AS items
	FROM merged
), daily AS (
	SELECT
		factor,
		value,
		day,
		sum(items * _weight) / max(max(_weight)) OVER () AS n,
		list(DISTINCT _source) AS sources,
		min(since) AS since,
		max(until) AS until
	FROM counted
	GROUP BY factor, value, day
)
SELECT
	factor,
	value,
	list(day) AS days,
	list(n) AS things,
	list_distinct(flatten(list(sources))) AS sources,
	epoch_us(min(since)) AS earliest,
	epoch_us(max(until)) AS latest
FROM daily
GROUP BY factor, value
ORDER BY sum(n) DESC, factor, value

-- name: observations(schema, condition, day)
-- The selected observations. Their weights are scaled to at most 1, as in observedValues.
SELECT
	* EXCLUDE (_values),
	if("group" IS NULL, _count, _count / sum(_count) OVER (PARTITION BY _day, _source, "group"))
		* _weight / max(_weight) OVER () AS _scaled_weight
FROM (SELECT * REPLACE ({day} AS _day) FROM "$schema"._observations WHERE {condition})

-- name: levelPairs(observations, factorPair)
-- The weight of the observations in each pair of known levels. factorPair is the union of that query for all pairs.
WITH observations AS MATERIALIZED ({observations})
SELECT first_factor, second_factor, first_level, second_level, list(_day) AS days, list(things) AS things
FROM ({factorPair})
WHERE first_level IS NOT NULL AND second_level IS NOT NULL
GROUP BY ALL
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
	_day,
	sum(_scaled_weight) AS things
FROM observations
GROUP BY ALL

-- name: dailyPresences(sliceCounts, observations)
-- The counts of the query presences for each day. slice is the position in the list.
SELECT day, generate_subscripts(counts, 1) - 1 AS slice, unnest(counts, recursive := true)
FROM (SELECT _day AS day, [{sliceCounts}] AS counts FROM ({observations}) GROUP BY _day)
ORDER BY day DESC, slice
