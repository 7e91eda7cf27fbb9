-- name: changes(campaigns)
-- The latest changes of some campaigns, oldest first.
-- example: campaigns = ['loop']
SELECT
	strftime(changed_at, '%Y-%m-%dT%H:%M:%SZ') AS "at",
	campaign,
	round,
	kind,
	"before",
	"after",
	author,
	reason,
	difference
FROM (FROM changes WHERE list_contains($campaigns, campaign) ORDER BY changed_at DESC LIMIT 1000)
ORDER BY changed_at, campaign, kind

-- name: samples(schema, campaigns, condition)
-- example: campaigns = ['loop']
-- example: condition = weather IN ('fog')
SELECT campaign, round, count(*) AS samples, count(*) FILTER ({condition}) AS in_slice
FROM "$schema".samples
WHERE list_contains($campaigns, campaign) AND split = 'train'
GROUP BY ALL
