-- name: evaluation_sets(campaign, unnamed)
-- The sets on which a campaign's models have outcomes, and whether it learns from each.
SELECT coalesce(nullif(split_part(eval_set, '@', 1), ''), $unnamed) AS name, bool_or(counts) AS is_learned
FROM main.campaign_models
WHERE campaign = $campaign
GROUP BY name
ORDER BY name

-- name: earlier_results(schema, campaign, line, version, score, whole_set, is_described)
-- What a campaign could have learned from before a model version. See the type earlierResults.
-- example: score = score
-- example: is_described = weather IS NOT NULL
FROM (
	SELECT count(*) AS scores, min("$score") < max("$score") AS scores_differ
	FROM "$schema".scores
	WHERE model_line = $line AND model_version <> $version
), (
	SELECT
		count(*) AS outcomes,
		bool_and(example = $whole_set) AS only_whole_set,
		bool_and(_source IS NULL) AS only_trained_on,
		bool_and(coalesce(correct, false)) FILTER (example <> $whole_set) AS all_correct,
		bool_or({is_described}) AS is_described
	FROM "$schema".outcomes
	SEMI JOIN (FROM main.campaign_models WHERE campaign = $campaign AND counts)
		USING (model_line, model_version, eval_set)
	WHERE model_line <> $line OR model_version <> $version
)
