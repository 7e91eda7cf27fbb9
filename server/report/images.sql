-- name: newest_samples(schema, campaign, slice, condition, max_bytes, limit)
-- The newest training samples in the slice with some index.
-- example: condition = true
SELECT $slice AS slice, digest, round, worker
FROM "$schema".samples
WHERE campaign = $campaign AND split = 'train' AND _length <= $max_bytes AND {condition}
ORDER BY committed_at DESC, component DESC, "index" DESC
LIMIT $limit
