-- name: newest_models(campaigns, entry)
-- For each campaign, the newest model version of a learn_from entry: a sealed one, if there is one.
-- example: campaigns = 'a', 'b'
WITH versions AS (
	SELECT campaign, entry, model_line, model_version, metric, task, better, threshold, sealed, sequence,
		min(first_post) AS began
	FROM main.campaign_models
	JOIN main.models USING (model_line, model_version)
	WHERE campaign IN ({campaigns}) AND entry = $entry
	GROUP BY ALL
)
SELECT
	campaign,
	entry,
	model_line AS line,
	model_version AS version,
	sealed,
	(SELECT count(*) FROM main.rounds WHERE campaign = versions.campaign AND decided_at <= began) AS round,
	task,
	metric,
	better,
	threshold
FROM versions
QUALIFY row_number() OVER (PARTITION BY campaign ORDER BY sealed DESC, began DESC, sequence DESC) = 1
