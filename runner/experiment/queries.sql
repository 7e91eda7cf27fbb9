-- name: steering_outcomes(schema, campaign, whole_set)
-- The number of outcomes from which an arm of a run can learn. Its model line has the name of its campaign.
SELECT count(*)
FROM "$schema".outcomes
WHERE model_line = $campaign AND example <> $whole_set AND (
	eval_set IN (SELECT eval_set FROM main.campaign_models WHERE campaign = $campaign AND counts)
	OR sample IN (SELECT digest FROM "$schema".samples WHERE campaign = $campaign)
)

-- name: tested_examples(schema, line, version)
-- The examples that a model was tested on, except those that its own campaign generated. The sets share the limit.
SELECT eval_set, example, coalesce(sample, '') AS sample, coalesce(uri, '') AS uri
FROM "$schema".outcomes
WHERE model_line = $line AND model_version = $version AND split_part(eval_set, '@', 1) NOT IN ($line, $line || '.eval')
GROUP BY eval_set, example, sample, uri
ORDER BY row_number() OVER (PARTITION BY eval_set ORDER BY hash(example))
LIMIT 10000

-- name: declined_levels(schema, campaign, columns, prefix, last_attempt)
-- The levels at which the share of declined samples is at least the campaign's, the highest shares first.
-- example: columns = 'a' AS kind
-- example: last_attempt = 2
WITH drawn AS (
	SELECT {columns}, false AS _declined FROM "$schema".samples WHERE campaign = $campaign
	UNION ALL
	SELECT {columns}, true FROM "$schema".verdicts
	WHERE campaign = $campaign AND attempt = $last_attempt AND contains(reason, ': ' || $prefix)
)
SELECT factor, level, count_if(_declined)::INTEGER AS declined, count(*)::INTEGER AS requested
FROM (UNPIVOT drawn ON COLUMNS(* EXCLUDE (_declined)) INTO NAME factor VALUE level)
GROUP BY ALL
HAVING declined > 0 AND declined / requested >= (SELECT avg(_declined::INTEGER) FROM drawn)
ORDER BY declined / requested DESC, declined DESC, factor, level
LIMIT 5
