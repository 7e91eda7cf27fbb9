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
-- Whole microseconds make the sum independent of the order of the rows.
by_component AS (
	SELECT
		campaign, round, split, component, cause,
		count(*) AS attempts,
		coalesce(sum(round(millis * 1000)::HUGEINT), 0) AS micros
	FROM attempts
	WHERE campaign IN (SELECT unnest($campaigns::VARCHAR[]))
	GROUP BY ALL
)
SELECT campaign, coalesce(slice, '') AS slice, cause, sum(attempts) AS attempts, sum(micros) // 1000 AS millis
FROM by_component
LEFT JOIN main.components USING (campaign, round, split, component)
GROUP BY ALL
ORDER BY campaign, slice, cause
