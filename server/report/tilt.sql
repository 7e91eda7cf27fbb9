-- name: tilted_rounds(campaign, otherwise)
-- The number of tilted rounds, and the last of them.
SELECT count(DISTINCT round) AS count, coalesce(max(round), $otherwise) AS latest
FROM main.tilts
WHERE campaign = $campaign

-- name: strip_samples(schema, source, round, max_bytes, limit)
-- A random subset of the training samples of a round.
SELECT digest
FROM "$schema".samples
WHERE campaign = $source AND round = $round AND split = 'train' AND _length <= $max_bytes
ORDER BY digest
LIMIT $limit
