-- example: condition = true

-- name: schema_of_space(space)
-- One row, which is NULL if the space has no tables.
SELECT min(schema)
FROM main.spaces
WHERE space = $space

-- name: judged_outcomes(schema, view, campaign, entry, condition, samples_by_place, generated_by, of_sample)
-- example: view = judged
-- example: of_sample = evaluated.digest = outcomes.sample
SELECT outcomes.*, coalesce(evaluated.fixed, MAP {}) AS _fixed
FROM (
	SELECT *
	FROM "$schema".{view}
	WHERE campaign = $campaign AND entry = $entry AND age IS NOT NULL AND {condition} -- an outranked trial has no age
) outcomes
LEFT JOIN (
	-- The evaluation samples, with the levels that their components fix.
	SELECT digest, place, levels AS fixed
	FROM ({samples_by_place})
	JOIN (SELECT * FROM main.components WHERE campaign = $generated_by AND split = 'evaluation')
		USING (round, component)
) evaluated ON {of_sample}

-- name: samples_by_place(place, schema, condition)
-- example: place = concat('r', samples.round)
SELECT digest, round, component, {place} AS place
FROM "$schema".samples
WHERE {condition}

UNION ALL

-- The first sample of each digest, for outcomes that name no place.
SELECT digest, min((round, component))[1], min((round, component))[2], ''
FROM "$schema".samples
WHERE {condition}
GROUP BY digest

-- name: model_versions(campaign, entry, condition)
SELECT model_version, min(first_post) AS first_post
FROM main.campaign_models
WHERE campaign = $campaign AND entry = $entry AND {condition}
GROUP BY ALL

