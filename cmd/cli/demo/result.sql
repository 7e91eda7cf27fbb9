-- name: sliceShare(schema, campaign, slice)
-- A slice's share of a campaign's training samples. The result has no row if the campaign has none.
-- example: slice = weather = 'fog'
SELECT avg(coalesce({slice}, false)::INTEGER) AS share
FROM "$schema".samples
WHERE campaign = $campaign AND split = 'train'
HAVING count(*) > 0

-- name: weakestConditions(schema, factors, line, version)
-- The query that the demo suggests.
-- example: factors = weather
SELECT {factors}, count(*) AS examples, round(avg(correct::INT), 2) AS accuracy
FROM {schema}.outcomes
WHERE model_line = $line AND model_version = $version
GROUP BY ALL
ORDER BY accuracy
LIMIT 5
