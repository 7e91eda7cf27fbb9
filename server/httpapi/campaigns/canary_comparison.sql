-- The first two queries return componentSum rows. They are ordered, so that an OFFSET can be appended.

-- name: generationTimes(schema, inRounds)
-- For each component, the accepted samples with a known generation time, and their total time in milliseconds.
SELECT round, component, count(millis) AS samples, sum(millis) AS total
FROM "$schema".samples
WHERE {inRounds}
GROUP BY round, component
ORDER BY round, component

-- name: componentFailures(schema, campaign, versions, samples, of_sample)
-- For each component, the evaluated samples, and how many of them failed.
-- example: versions = ('detector', '7', 0)
-- example: samples = SELECT digest, round, component, '' AS place FROM s.samples
-- example: of_sample = s.digest = o.sample
WITH versions(line, version, position) AS (VALUES {versions}),
-- For each model line, use the newest sealed version that was evaluated on the round.
newest AS (
	SELECT s.round, s.component, o.sample || s.place AS sample, o.failed::INTEGER AS failed
	FROM "$schema".judged o
	JOIN versions v ON v.line = o.model_line AND v.version = o.model_version
	JOIN ({samples}) s ON {of_sample}
	WHERE o.campaign = $campaign
	QUALIFY v.position = max(v.position) OVER (PARTITION BY o.model_line, s.round)
),
-- The rows of one sample are not independent, and count as one.
by_sample AS (
	SELECT round, component, avg(failed) AS failed
	FROM newest
	GROUP BY round, component, sample
)
SELECT round, component, count(*) AS samples, sum(failed) AS total
FROM by_sample
GROUP BY round, component
ORDER BY round, component

-- name: inRounds(campaign, split, rounds)
-- The condition for a campaign's samples of one split in some rounds.
-- DuckDB skips row groups for IN with a subquery, but not for IN with a list.
-- within: FROM s.samples WHERE {}
-- example: rounds = [1, 2]
campaign = $campaign AND split = $split AND round IN (SELECT unnest($rounds::INTEGER[]))
