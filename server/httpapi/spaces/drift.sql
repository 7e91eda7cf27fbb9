-- name: observedValues(schema, value, condition)
-- The observed values of each factor, the most frequent first, with their sources and times in Unix microseconds.
-- In the table, counted is the number of observed items, and things is that number times their weight. The weights are
-- scaled to at most 1. Otherwise an item with weight ten would count as ten independent observations.
-- example: value = value
-- example: condition = source = 'line-2'
SELECT
	factor,
	value,
	sum(things) / max(max(things / counted)) OVER () AS things,
	list(DISTINCT source ORDER BY source) AS sources,
	epoch_us(min(observed_from)) AS earliest,
	epoch_us(max(observed_until)) AS latest
FROM (SELECT * REPLACE ({value} AS value) FROM "$schema".observed)
WHERE {condition}
GROUP BY factor, value
ORDER BY things DESC, factor, value
