-- name: newest_models(campaigns, entry)
-- For each campaign, the newest model version of a learn_from entry: a sealed one, if there is one.
-- example: campaigns = 'a', 'b'
WITH versions AS (
	SELECT campaign, entry, model_line, model_version, metric, task, better, threshold, sealed, sequence, planned_seeds,
		min(first_post) AS began
	FROM main.campaign_models
	-- The empty branch supplies a column that an older server lacks.
	JOIN (FROM main.models UNION ALL BY NAME SELECT 0 AS planned_seeds WHERE false) USING (model_line, model_version)
	WHERE campaign IN ({campaigns}) AND entry = $entry
	GROUP BY ALL
)
SELECT
	campaign,
	entry,
	model_line AS line,
	model_version AS version,
	sealed,
	coalesce(planned_seeds, 0) AS planned_seeds,
	(SELECT count(*) FROM main.rounds WHERE campaign = versions.campaign AND decided_at <= began) AS round,
	task,
	metric,
	better,
	threshold
FROM versions
QUALIFY row_number() OVER (PARTITION BY campaign ORDER BY sealed DESC, began DESC, sequence DESC) = 1
