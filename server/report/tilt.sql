-- name: tilted_rounds(campaign, otherwise)
-- The number of tilted rounds, and the last of them.
SELECT count(DISTINCT round) AS count, coalesce(max(round), $otherwise) AS latest
FROM main.tilts
WHERE campaign = $campaign

-- name: strip_samples(schema, source, round, any_split, max_bytes, limit)
-- A random subset of the training samples of a round, or of all if it is 0, or, with any_split, of all its samples. An imported dataset is stored
-- like a campaign, with its versions as rounds.
SELECT digest
FROM "$schema".samples
WHERE campaign = $source AND $round IN (0, round) AND ($any_split OR split = 'train') AND _length <= $max_bytes
ORDER BY digest
LIMIT $limit

-- name: real_datasets(schema)
-- The imported dataset versions of real examples in a space, the largest first.
SELECT campaign AS name, round AS version
FROM "$schema".samples
WHERE (campaign, round) IN (SELECT (dataset, version) FROM main.datasets WHERE origin = 'real')
GROUP BY campaign, round
ORDER BY count(*) DESC, campaign, round

-- name: trainings(campaigns)
-- example: campaigns = ['a', 'b']
SELECT count(DISTINCT (model_line, model_version)) FROM main.campaign_models WHERE list_contains($campaigns, campaign)
