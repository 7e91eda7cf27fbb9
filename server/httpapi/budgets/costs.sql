-- name: work(schema, campaigns, start, stop)
-- The attempts of some campaigns in a period, and their generation time, by slice and cause.
-- example: campaigns = ['c']
WITH attempts AS (
	SELECT campaign, round, split, component, if(split = 'train', 'training', 'evaluation') AS cause, millis
	FROM "$schema".samples
	WHERE committed_at >= $start::TIMESTAMPTZ AND committed_at < $stop::TIMESTAMPTZ
	UNION ALL
	SELECT campaign, round, split, component, 'rejected', millis
	FROM "$schema".verdicts
	WHERE judged_at >= $start::TIMESTAMPTZ AND judged_at < $stop::TIMESTAMPTZ
),
-- Whole picoseconds make the sum independent of the order of the rows. Each sample has a fraction of its unit's time, so a
-- coarser unit would leave a remainder, which the report would show as lost time.
by_component AS (
	SELECT
		campaign, round, split, component, cause,
		count(*) AS attempts,
		coalesce(sum(round(millis * 1e9)::HUGEINT), 0) AS picos
	FROM attempts
	WHERE campaign IN (SELECT unnest($campaigns::VARCHAR[]))
	GROUP BY ALL
)
SELECT
	campaign, coalesce(slice, '') AS slice, cause,
	sum(attempts) AS attempts,
	(sum(picos) + 500_000_000) // 1_000_000_000 AS millis
FROM by_component
LEFT JOIN main.components USING (campaign, round, split, component)
GROUP BY ALL
ORDER BY campaign, slice, cause
