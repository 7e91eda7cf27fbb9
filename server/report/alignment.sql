-- name: weighted_samples(schema, campaign, after_round, max_bytes, per_round)
-- A random subset of the training samples of each round after after_round: those with the lowest digests.
SELECT round, digest, if(isfinite(importance_weight), importance_weight, 0) AS weight
FROM "$schema".samples
WHERE campaign = $campaign AND split = 'train' AND round > $after_round AND _length <= $max_bytes
	AND importance_weight IS NOT NULL
QUALIFY row_number() OVER (PARTITION BY round ORDER BY digest, component, "index") <= $per_round
ORDER BY round, digest
