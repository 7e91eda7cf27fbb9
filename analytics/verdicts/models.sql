-- name: has_real_outcomes(schema)
-- within: FROM main.models WHERE {}
(model_line, model_version) IN (
	SELECT DISTINCT (model_line, model_version) FROM "$schema".outcomes WHERE origin = 'real'
)

-- name: newest_models(campaigns, entry, condition)
-- For each campaign, the newest model version of a learn_from entry that meets a condition: a sealed one, if there is
-- one.
-- example: campaigns = 'a', 'b'
-- example: condition = {has_real_outcomes}
WITH versions AS (
	SELECT campaign, entry, model_line, model_version, metric, task, better, threshold, sealed, sequence, planned_seeds,
		trained_rounds[campaign] AS trained_round,
		-- A version may have only late results.
		min(least(first_post, sealed_at)) AS began
	FROM main.campaign_models
	JOIN main.models USING (model_line, model_version)
	WHERE campaign IN ({campaigns}) AND entry = $entry
	GROUP BY ALL
), placed AS (
	-- A version without a record of its training data follows those that began before it.
	SELECT *, coalesce(trained_round, max(trained_round) OVER (PARTITION BY campaign ORDER BY began), 0) AS place
	FROM versions
), newest AS (
	FROM placed
	WHERE {condition}
	QUALIFY row_number() OVER (PARTITION BY campaign ORDER BY sealed DESC, place DESC, began DESC, sequence DESC) = 1
)
SELECT
	campaign,
	entry,
	model_line AS line,
	model_version AS version,
	sealed,
	coalesce(planned_seeds, 0) AS planned_seeds,
	coalesce(
		trained_round,
		(SELECT count(*) FROM main.rounds WHERE campaign = newest.campaign AND decided_at <= began)
	) AS round,
	task,
	metric,
	better,
	threshold
FROM newest
