-- name: class_shares(schema, campaign, factor, class, first_round, last_round)
-- A class's share of the training samples of each round. A later version of the space may have dropped a derived label,
-- which the outer query then supplies as NULL.
-- example: factor = weather
SELECT shares.*
FROM (SELECT NULL AS "$factor"), LATERAL (
	SELECT round, avg(is_class::INTEGER) AS share
	FROM (SELECT campaign, split, round, "$factor"::VARCHAR IS NOT DISTINCT FROM $class AS is_class FROM "$schema".samples)
	WHERE campaign = $campaign AND split = 'train' AND round BETWEEN $first_round AND $last_round
	GROUP BY round
) AS shares

-- name: made_for_weak_class(campaign, class)
-- The condition that a sample's component exists because the model is weak on this class.
-- within: FROM s.samples WHERE {}
split = 'train' AND (round, component) IN (
	SELECT (round, component)
	FROM main.components
	WHERE campaign = $campaign AND split = 'train' AND weak_class = $class
)
