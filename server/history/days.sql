-- name: days(schema, line, versions)
-- A row for each day of each version, and one for its undated outcomes. A correction changes the checksum.
-- example: versions = '1', '2'
SELECT
	model_version AS version,
	_captured_at IS NOT NULL AS is_dated,
	floor(epoch_us(_captured_at) / 86400000000)::BIGINT * 86400000000 AS start,
	bool_or(_corrects) AS is_corrected,
	count(*) AS rows,
	sum(_sequence)::BIGINT AS checksum,
	min(epoch_us(posted_at)) AS first_post
FROM (SELECT *, false AS _corrects FROM "$schema".outcomes UNION ALL SELECT *, true FROM "$schema".corrections)
WHERE model_line = $line AND model_version IN ({versions}) AND origin = 'real' AND _source = 'target'
GROUP BY ALL
ORDER BY start

-- name: capturedBetween(from, until)
-- example: from = '2030-01-01 00:00:00+00'
-- example: until = '2030-01-02 00:00:00+00'
-- within: FROM s.outcomes WHERE {}
_captured_at >= $from AND _captured_at < $until
