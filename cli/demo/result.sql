-- name: sliceShare(schema, campaign, slice)
-- A slice's share of a campaign's training samples. The result has no row if the campaign has none.
-- example: slice = weather = 'fog'
SELECT avg(coalesce({slice}, false)::INTEGER) AS share
FROM "$schema".samples
WHERE campaign = $campaign AND split = 'train'
HAVING count(*) > 0
