-- name: workBySplit(schema, campaign)
-- A campaign's attempts and their generation time, as budget.Work with the split in the place of the slice.
SELECT split AS slice, count(*) AS attempts, sum(millis)::BIGINT AS millis
FROM (
	SELECT split, millis FROM "$schema".samples WHERE campaign = $campaign
	UNION ALL
	SELECT split, millis FROM "$schema".verdicts WHERE campaign = $campaign
)
GROUP BY split
ORDER BY split
