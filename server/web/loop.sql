-- name: glimpse_of_rounds(schema, campaign, first, last, condition, most)
-- Some samples of a campaign's rounds, or of imported versions, and the number of all. The order of the digests is as good as
-- random, whereas neighbouring samples may share their scenario.
-- example: first = 1
-- example: last = 1
-- example: condition = true
SELECT digest, coalesce(example, '') AS example, count(*) OVER () AS total
FROM "$schema".samples
WHERE campaign = $campaign AND round BETWEEN $first AND $last AND {condition}
ORDER BY _digest
LIMIT $most
