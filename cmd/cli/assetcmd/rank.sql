-- The queries failures and scores have the columns sample, value and expected. Each sample counts once, with the newest
-- model that evaluated or scored it: repeated results are not independent.

-- name: effects(schema, campaigns, values)
-- The means of failures or scores over the samples of each asset. campaigns are those that generated the samples.
-- example: campaigns = {evaluatedCampaigns}
-- example: values = {failures}
SELECT factor, name, count(*) AS samples, avg(value) AS mean, avg(expected) AS expected
FROM (
	SELECT DISTINCT sample, factor, name
	FROM "$schema".sample_assets
	WHERE campaign IN ({campaigns})
)
JOIN ({values}) USING (sample)
GROUP BY factor, name
ORDER BY factor, name

-- name: evaluatedCampaigns(campaign)
-- The campaigns that generated the samples on which a campaign's models were evaluated.
SELECT made
FROM main.campaign_models
WHERE campaign = $campaign

-- name: failures(schema, campaign)
-- The value is 1 for a failure and 0 otherwise. The expected value is the failure rate of the model version.
SELECT
	sample,
	failed::INTEGER AS value,
	avg(failed::INTEGER) OVER (PARTITION BY model_line, model_version) AS expected
FROM "$schema".judged
WHERE campaign = $campaign AND entry = 0 AND failed IS NOT NULL AND sample IS NOT NULL
QUALIFY row_number() OVER (PARTITION BY sample ORDER BY age, _sequence DESC, _row DESC) = 1

-- name: scores(schema, campaign, score)
-- The value is the score's percentile among the scores of the same model version. Ties share their middle rank.
-- example: score = score
WITH newest AS (
	FROM "$schema".scores
	WHERE model_line IN (SELECT model_line FROM main.learned_from WHERE campaign = $campaign)
		AND sample IN (SELECT digest FROM "$schema".samples WHERE campaign = $campaign)
	QUALIFY row_number() OVER (PARTITION BY sample ORDER BY _sequence DESC, _row DESC) = 1
)
SELECT
	sample,
	(rank() OVER ordered - 1 + cume_dist() OVER ordered * count(*) OVER version) / (2 * count(*) OVER version) AS value,
	0.5::DOUBLE AS expected
FROM newest
WINDOW
	version AS (PARTITION BY model_line, model_version),
	ordered AS (PARTITION BY model_line, model_version ORDER BY "$score")
