-- example: all_samples = {no_rows} UNION ALL BY NAME {rows_of_space}
-- example: all_verdicts = {no_rows}

-- name: rows_of_space(schema, column, table)
-- What the live views read of one space's samples or verdicts. column is the one that only this table has.
-- example: column = committed_at
-- example: table = samples
SELECT $schema AS space, worker, generator, campaign, round, split, component, "index", attempt, digest, millis, {column}
FROM "$schema".{table}

-- name: no_rows
-- The columns of rows_of_space, which keep a view valid when there is no space.
SELECT
	NULL::VARCHAR AS space,
	NULL::VARCHAR AS worker,
	NULL::VARCHAR AS generator,
	NULL::VARCHAR AS campaign,
	NULL::INTEGER AS round,
	NULL::VARCHAR AS split,
	NULL::INTEGER AS component,
	NULL::UBIGINT AS "index",
	NULL::INTEGER AS attempt,
	NULL::VARCHAR AS digest,
	NULL::DOUBLE AS millis,
	NULL::TIMESTAMPTZ AS committed_at,
	NULL::VARCHAR AS gate
WHERE false

-- name: contents
SELECT ranges.dataset, version, coalesce(campaign, '') AS campaign, round, ranges.split, component, ranges.samples
FROM temp.main._content_ranges ranges
JOIN temp.main.datasets
	ON datasets.dataset = ranges.dataset
	AND version >= from_version
	AND version < coalesce(until_version, 2147483647)

-- name: spending(all_samples, all_verdicts)
-- Splits the seconds and money of a campaign among its rounds and the slices of their components, by their share of
-- the generation time of all its attempts.
WITH attempts AS (
	SELECT campaign, round, split, component, millis, true AS is_sample FROM ({all_samples})
	UNION ALL
	SELECT campaign, round, split, component, millis, false FROM ({all_verdicts})
), made AS (
	SELECT campaign, round, split, component, count(*) FILTER (is_sample) AS samples, sum(millis) AS millis
	FROM attempts
	GROUP BY ALL
), shares AS (
	SELECT *, millis / nullif(sum(millis) OVER (PARTITION BY campaign), 0) AS time_share
	FROM made
)
SELECT
	campaign,
	any_value(owner) AS owner,
	split,
	coalesce(slice, 'everything') AS slice,
	sum(shares.samples)::BIGINT AS samples,
	coalesce(any_value(seconds) * sum(time_share), 0) AS seconds,
	any_value(spent) * sum(time_share) AS money,
	any_value(currency) AS currency,
	shares.round
FROM shares
LEFT JOIN main.components USING (campaign, round, split, component)
JOIN temp.main.campaigns USING (campaign)
GROUP BY ALL

-- name: gates(all_samples, all_verdicts)
-- Joins each worker's samples with its attempts that each gate rejected, and prices those attempts by their share of
-- the campaign's generator time. All workers of a campaign have the same gates, so that sums over gates weigh them alike.
WITH judged AS (
	SELECT campaign, generator, coalesce(worker, '') AS worker, NULL::VARCHAR AS gate, millis FROM ({all_samples})
	UNION ALL
	SELECT campaign, generator, coalesce(worker, ''), gate, millis FROM ({all_verdicts}) WHERE gate <> ''
), counted AS (
	SELECT campaign, generator, worker, gate, count(*) AS attempts, round(sum(millis)) / 1000 AS seconds
	FROM judged
	GROUP BY ALL
), workers AS (
	SELECT
		campaign,
		generator,
		worker,
		coalesce(sum(attempts) FILTER (gate IS NULL), 0)::BIGINT AS passed,
		sum(attempts)::BIGINT AS attempts
	FROM counted
	GROUP BY ALL
), campaign_gates AS (
	SELECT campaign, unnest(gates) AS gate FROM temp.main.campaigns
	UNION
	SELECT campaign, gate FROM counted WHERE gate IS NOT NULL
)
SELECT
	campaign,
	generator,
	gate,
	passed,
	coalesce(counted.attempts, 0) AS rejected,
	seconds,
	spent * seconds / nullif(all_seconds, 0) AS money,
	currency,
	worker,
	workers.attempts
FROM workers
JOIN campaign_gates USING (campaign)
LEFT JOIN counted USING (campaign, generator, worker, gate)
LEFT JOIN (SELECT campaign, spent, seconds AS all_seconds, currency FROM temp.main.campaigns) USING (campaign)
