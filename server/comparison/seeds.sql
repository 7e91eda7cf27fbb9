-- name: repetitions(campaign, control, prefix)
-- The campaigns that repeat a campaign or its control as far as that has come, with the differences of their seeds. A
-- similar name alone does not make a repetition. The arms may have different numbers of models.
WITH trained AS (
	SELECT campaign, count(DISTINCT model_version) AS versions
	FROM main.campaign_models
	JOIN main.models USING (model_line, model_version)
	WHERE sealed AND entry = 0
	GROUP BY campaign
), described AS (
	SELECT campaign, rounds.space, rounds.seed, coalesce(owner, '') AS owner, generator, samples, versions,
		split_part(campaign, '.', -1) AS arm
	FROM main.rounds
	JOIN main.campaigns USING (campaign)
	JOIN trained USING (campaign)
	WHERE rounds.round = 1 AND starts_with(campaign, $prefix)
)
SELECT other.campaign, (other.seed::HUGEINT - original.seed)::DOUBLE AS seed_offset
FROM described original
JOIN described other USING (space, owner, generator, samples, versions, arm)
WHERE original.campaign IN ($campaign, $control)
