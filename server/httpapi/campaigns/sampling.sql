-- name: sampleCounts(schema, campaign, search_rounds, slices, versions, min_selected, fraction, index_limit)
-- The training samples of each slice that each model version could first learn from, and those of them that are in the
-- latest round. slices has an expression for each slice: its index if the sample is in the slice, and otherwise NULL.
-- example: slices = 0, CASE WHEN weather IN ('fog') THEN 1 END
-- example: versions = SELECT model_version, first_post FROM main.campaign_models
-- example: fraction = 5e-01
--
-- The exact numbers of samples.
WITH tallies AS (
	SELECT round, component, committed_at, n
	FROM main._tallies
	WHERE kind = 'samples' AND campaign = $campaign AND split = 'train' AND round > $search_rounds
),
-- How many samples of each component are read.
limits AS (
	SELECT round, component, greatest($min_selected, sum(n) * {fraction})::UBIGINT AS _selected
	FROM tallies
	GROUP BY round, component
),
-- The selected samples, by slice. Slice 0 has all of them.
counted AS (
	SELECT round, component, committed_at, slice, count(*) AS n
	FROM (
		SELECT round, component, committed_at, unnest([{slices}]) AS slice
		FROM "$schema".samples
		JOIN limits USING (round, component)
		WHERE campaign = $campaign AND split = 'train' AND "index" < $index_limit AND "index" < _selected
	)
	WHERE slice IS NOT NULL
	GROUP BY ALL
),
-- Slice -1 has the samples that were not selected: the tallies, less slice 0.
by_version AS (
	SELECT round, component, model_version, slice, sum(n) AS n
	FROM (
		FROM counted
		UNION ALL
		SELECT round, component, committed_at, -1, -n FROM counted WHERE slice = 0
		UNION ALL
		SELECT round, component, committed_at, -1, n FROM tallies
	) s
	ASOF LEFT JOIN ({versions}) v ON s.committed_at <= v.first_post
	GROUP BY ALL
),
-- Each slice's share of a component's selected samples.
shares AS (
	SELECT round, component, slice, sum(n) / max(sum(n)) OVER (PARTITION BY round, component) AS share
	FROM counted
	GROUP BY round, component, slice
),
-- The samples that were not selected are divided by those shares.
estimated AS (
	SELECT round, model_version, slice, n
	FROM by_version
	WHERE slice >= 0
	UNION ALL
	SELECT round, model_version, coalesce(shares.slice, 0), n * coalesce(share, 1)
	FROM by_version
	LEFT JOIN shares USING (round, component)
	WHERE by_version.slice = -1
)
SELECT
	slice,
	model_version,
	round(sum(n))::BIGINT AS samples,
	round(sum(if(round = (SELECT max(round) FROM counted), n, 0)))::BIGINT AS in_latest_round
FROM estimated
GROUP BY slice, model_version
