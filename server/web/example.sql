-- name: latest_samples(schema, digest, values)
-- The latest samples with a digest. The condition on _digest lets DuckDB compare numbers first. See sampleRow.
-- example: digest = 'sha256:0123456789abcdef'
-- example: values = weather::VARCHAR, size::VARCHAR
SELECT
	campaign,
	round,
	example,
	concat('r', round, '-', split[1], component, '-i', "index", '-a', attempt) AS name,
	[{values}] AS values
FROM "$schema".samples
WHERE _digest = ('0x' || $digest[8:23])::UBIGINT AND digest = $digest
ORDER BY _sequence DESC, _row
LIMIT 10
