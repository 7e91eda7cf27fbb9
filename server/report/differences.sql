-- name: arm_totals(schema, campaign)
-- A campaign's training samples, its models, and the real examples whose labels it has requested.
SELECT
	(SELECT count(*) FROM "$schema".samples WHERE campaign = $campaign AND split = 'train') AS samples,
	(SELECT count(DISTINCT model_version) FROM main.campaign_models WHERE campaign = $campaign) AS models,
	count(DISTINCT example) AS requests,
	coalesce(bit_xor(DISTINCT hash(example)), 0)::VARCHAR AS requested
FROM main.label_requests
WHERE campaign = $campaign
