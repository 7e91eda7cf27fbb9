-- name: moved_levels(campaign, stratum)
-- The shares of the levels that the tilts moved, the largest move first. The tilts of the rounds after the first are
-- averaged by their samples.
WITH later_rounds AS (
	SELECT round, sum(quota) AS samples, sum(sum(quota)) OVER () AS total
	FROM main.components
	WHERE campaign = $campaign AND split = 'train' AND round > 1
	GROUP BY round
)
SELECT
	factor,
	level,
	avg(untilted) AS _from,
	_from + sum(samples * (tilted - untilted)) / any_value(total) AS _to
FROM main.tilts
JOIN later_rounds USING (round)
WHERE campaign = $campaign AND stratum = $stratum AND total > 0
GROUP BY factor, level
HAVING abs(_to - _from) >= 0.01
ORDER BY round(abs(_to - _from), 6) DESC, factor, level
LIMIT 200

-- name: random_samples(schema, campaign, condition, limit)
-- A random subset of the training samples that meet a condition.
-- example: condition = round = 1
SELECT digest, round
FROM "$schema".samples
WHERE campaign = $campaign AND split = 'train' AND {condition}
ORDER BY hash(digest, round, component, "index")
LIMIT $limit
