-- name: gaps(schema, campaign)
-- The slices of a campaign, the most common in deployment first. Each count of observed items, training samples and
-- evaluated examples is followed by its denominator. The last three columns are the same in every row.
SELECT
	fixed,
	things,
	_things AS all_things,
	samples,
	_samples AS all_samples,
	examples,
	_examples AS all_examples,
	present.*
FROM "$schema".gaps, (
	SELECT list(DISTINCT _source ORDER BY _source) AS sources, epoch_us(min(_from)) AS earliest, epoch_us(max(_until)) AS latest
	FROM "$schema"._things
) present
WHERE campaign = $campaign
ORDER BY deployment DESC, slice

-- name: observations(schema)
-- The items that were observed in the present week. The column _things has their weight.
FROM "$schema"._things
