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

-- name: spending(all_samples)
-- Splits the seconds and money of a campaign among the slices of its components, by their samples' share of the
-- generation time of all its samples.
SELECT
	campaign,
	any_value(owner) AS owner,
	split,
	coalesce(slice, 'everything') AS slice,
	count(*) AS samples,
	coalesce(any_value(seconds) * sum(millis) / nullif(any_value(all_millis), 0), 0) AS seconds,
	any_value(spent) * sum(millis) / nullif(any_value(all_millis), 0) AS money,
	any_value(currency) AS currency
FROM ({all_samples})
LEFT JOIN main.components USING (campaign, round, split, component)
JOIN temp.main.campaigns USING (campaign)
JOIN (SELECT campaign, sum(millis) AS all_millis FROM ({all_samples}) GROUP BY campaign) USING (campaign)
GROUP BY ALL

-- name: gates(all_samples, all_verdicts)
-- Joins the samples that passed each gate with the attempts that it rejected, and prices those attempts by their share
-- of the campaign's generator time.
WITH passes AS (
	SELECT campaign, made.generator, unnest(gates) AS gate, passed
	FROM (SELECT campaign, generator, count(*) AS passed FROM ({all_samples}) GROUP BY ALL) made
	JOIN temp.main.campaigns USING (campaign)
), rejections AS (
	SELECT campaign, generator, gate, count(*) AS rejected, round(sum(millis)) / 1000 AS seconds
	FROM ({all_verdicts})
	WHERE gate <> ''
	GROUP BY ALL
)
SELECT
	campaign,
	generator,
	gate,
	coalesce(passed, 0) AS passed,
	coalesce(rejected, 0) AS rejected,
	seconds,
	spent * seconds / nullif(all_seconds, 0) AS money,
	currency
FROM passes
FULL JOIN rejections USING (campaign, generator, gate)
LEFT JOIN (SELECT campaign, spent, seconds AS all_seconds, currency FROM temp.main.campaigns) USING (campaign)
