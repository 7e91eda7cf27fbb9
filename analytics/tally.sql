-- name: insert_tallies(space, kind, time_column, sign, table, condition)
-- Adds the rows of samples or verdicts that match a condition to the tallies, or subtracts them if sign is -1.
-- example: time_column = committed_at
-- example: table = s.samples
-- example: condition = _reference >= ?
INSERT INTO _tallies
SELECT
	$space, $kind, campaign, round, split, component, generator, {time_column}, _sequence,
	$sign * count(*),
	-- Milliseconds are floats: rounding each to microseconds makes the sum independent of the order.
	$sign * coalesce(sum(round(millis * 1000)::BIGINT), 0),
	-- This counts at least the samples with a score GATE.review or GATE.suspected_label of 1.
	$sign * count(*) FILTER (
		contains(scores::VARCHAR, '.review":1') OR contains(scores::VARCHAR, '.suspected_label":1')
	)
FROM {table}
WHERE {condition}
GROUP BY ALL
