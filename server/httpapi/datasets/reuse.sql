-- name: samples_of_unit(schema, campaigns, split, round, component, first, count, attempt)
-- The committed samples of some campaigns at the indices of a unit, up to its attempt, the earliest first.
-- example: campaigns = ['a', 'b']
SELECT campaign, "index", attempt, digest, coalesce(generator, '') AS generator, pack AS key, "offset", _length
FROM "$schema".samples
WHERE list_contains({campaigns}, campaign) AND split = $split AND round = $round AND component = $component
	AND "index" >= $first::UBIGINT AND "index" < $first::UBIGINT + $count::UBIGINT AND attempt <= $attempt
ORDER BY _sequence, _row
