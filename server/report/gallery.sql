-- name: gallery_samples(schema, campaign, condition, max_bytes, limit)
-- A random subset of the training samples that meet a condition.
-- example: condition = true
SELECT digest, round, component, "index", attempt, seed::VARCHAR AS seed
FROM "$schema".samples
WHERE campaign = $campaign AND split = 'train' AND _length <= $max_bytes AND {condition}
ORDER BY digest, round, component, "index"
LIMIT $limit
