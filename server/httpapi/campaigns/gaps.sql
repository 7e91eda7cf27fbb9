-- name: gaps(schema, campaign)
-- The slices of a campaign, the most common in deployment first. Each count of observed items, training samples and
-- evaluated examples is followed by its denominator. sources is the same in every row.
SELECT
	fixed,
	things,
	_things AS all_things,
	samples,
	_samples AS all_samples,
	examples,
	_examples AS all_examples,
	(SELECT list(DISTINCT _source ORDER BY _source) FROM "$schema"._things) AS sources
FROM "$schema".gaps
WHERE campaign = $campaign
ORDER BY deployment DESC, slice

-- name: observations(schema)
-- The observed items. The column _things has their weight.
FROM "$schema"._things
