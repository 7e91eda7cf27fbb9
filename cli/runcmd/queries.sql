-- name: steering_outcomes(schema, campaign)
-- The number of outcomes from which an arm of a run can learn. Its model line has the name of its campaign.
SELECT
	(SELECT count(*) FROM "$schema".judged WHERE campaign = $campaign) + (
		SELECT count(*)
		FROM "$schema".outcomes
		WHERE model_line = $campaign AND sample IN (SELECT digest FROM "$schema".samples WHERE campaign = $campaign)
	)

-- name: tested_examples(schema, line, version)
-- The examples that a model was tested on, except those that its own campaign generated.
SELECT DISTINCT eval_set, example, coalesce(sample, '') AS sample, coalesce(uri, '') AS uri
FROM "$schema".outcomes
WHERE model_line = $line AND model_version = $version AND split_part(eval_set, '@', 1) NOT IN ($line, $line || '.eval')
ORDER BY hash(example)
LIMIT 10000
