-- name: gallery_samples(schema, campaign, condition, salt, max_bytes, limit, expired_rounds)
-- A random subset of the training samples that meet a condition. Another salt gives another subset.
-- example: condition = true
SELECT digest, round, component, "index", attempt, seed::VARCHAR AS seed
FROM "$schema".samples
WHERE campaign = $campaign AND split = 'train' AND round > $expired_rounds AND _length <= $max_bytes AND {condition}
ORDER BY md5(digest || $salt), round, component, "index"
LIMIT $limit
