-- name: glimpse_of_round(schema, campaign, round, most)
-- Some samples of a campaign's round, or of an imported version, and the number of all. The order of the digests is as good as
-- random, whereas neighbouring samples may share their scenario.
SELECT digest, coalesce(example, '') AS example, count(*) OVER () AS total
FROM "$schema".samples
WHERE campaign = $campaign AND round = $round
ORDER BY _digest
LIMIT $most
