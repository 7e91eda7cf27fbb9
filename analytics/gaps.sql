-- A level's code has 16 bits for the factor and 16 for the level. A slice's key is one code, or two with the earlier
-- factor in the upper 32 bits.

-- name: create_gaps(schema, codes, risk, outcome_columns, keys, absent, unreported, all_samples, all_examples, all_things, first_level, second_level, prior)
-- example: codes = (65536 + enum_code(weather))::BIGINT AS f1
-- example: risk = 1
-- example: outcome_columns = weather, _source
-- example: keys = f1
-- example: all_samples = {gap_denominator}
-- example: all_examples = {gap_denominator}
-- example: all_things = {gap_denominator}
-- example: first_level = {decoded_level}
-- example: second_level = {decoded_level}
-- setup: DROP VIEW s.gaps
CREATE VIEW "$schema".gaps AS
WITH counted AS (
	-- A row for each training sample, evaluation example and observation. Observations belong to no campaign.
	SELECT
		campaign,
		{codes},
		1 AS samples,
		importance_weight AS target,
		0 AS examples,
		0 AS failures,
		0 AS cost,
		0 AS things
	FROM "$schema".samples
	WHERE split = 'train'

	UNION ALL

	SELECT _campaign, {codes}, 0, 0, 1, _failed::INT, CASE WHEN _failed THEN {risk} ELSE 0 END, 0
	FROM (
		SELECT campaign AS _campaign, failed AS _failed, {outcome_columns}
		FROM "$schema".judged
		WHERE age = 0
	)
	WHERE _source = 'target'

	UNION ALL

	SELECT NULL, {codes}, 0, 0, 0, 0, 0, _things
	FROM "$schema"._things
), totals AS (
	-- Their totals by campaign and slice. factors identifies the slice's factor or pair of factors.
	SELECT
		campaign,
		key,
		((key >> 48) << 16) | ((key >> 16) & 65535) AS factors,
		sum(samples) AS samples,
		sum(target) AS target,
		sum(examples) AS examples,
		sum(failures) AS failures,
		sum(cost) AS cost,
		sum(things) AS things
	FROM (SELECT *, unnest([{keys}]) AS key FROM counted)
	WHERE key IS NOT NULL
	GROUP BY ALL
), slices AS (
	-- Every slice for every campaign, with the denominators of its shares. A slice that one campaign lacks may occur in
	-- another, or in deployment.
	SELECT
		campaign,
		key,
		is_absent,
		is_unreported,
		coalesce(totals.samples, 0) AS samples,
		{all_samples} AS _samples,
		coalesce(totals.examples, 0) AS examples,
		{all_examples} AS _examples,
		coalesce(observed.things, 0) AS things,
		{all_things} AS _things,
		coalesce(totals.failures, 0) AS failures,
		totals.cost / nullif(totals.examples, 0) AS cost,
		CASE
			-- Samples without weights say nothing about the target.
			WHEN sum(totals.samples) OVER same_factors > 0 AND coalesce(sum(totals.target) OVER same_factors, 0) = 0 THEN NULL
			ELSE coalesce(totals.target / nullif(sum(totals.target) OVER same_factors, 0), 0)
		END AS target
	FROM (SELECT DISTINCT campaign FROM totals WHERE campaign IS NOT NULL)
	CROSS JOIN (
		SELECT DISTINCT
			key,
			factors,
			$absent IN (key & 65535, (key >> 32) & 65535) AS is_absent,
			$unreported IN (key & 65535, (key >> 32) & 65535) AS is_unreported
		FROM totals
	)
	LEFT JOIN totals USING (campaign, key, factors)
	LEFT JOIN (SELECT key, things FROM totals WHERE campaign IS NULL) observed USING (key)
	WINDOW same_factors AS (PARTITION BY campaign, factors)
), named AS (
	-- The slices whose levels are all present and reported, with the names of those levels.
	SELECT
		*,
		list_filter(
			[CASE WHEN key >> 32 > 0 THEN {first_level} END, {second_level}],
			lambda entry: entry IS NOT NULL
		) AS levels
	FROM slices
	WHERE NOT is_absent AND NOT is_unreported
)
SELECT
	campaign,
	array_to_string(list_transform(levels, lambda entry: entry.factor || '=' || entry.level), ' ∧ ') AS slice,
	map_from_entries(levels) AS fixed,
	coalesce((things + $prior * target) / (_things + $prior), things / nullif(_things, 0)) AS deployment,
	samples / nullif(_samples, 0) AS made,
	examples / nullif(_examples, 0) AS evaluated,
	failures / nullif(examples, 0) AS failing,
	1000 * deployment * cost AS cost,
	things,
	samples::BIGINT AS samples,
	examples::BIGINT AS examples,
	failures::BIGINT AS failures,
	_things,
	_samples::BIGINT AS _samples,
	_examples::BIGINT AS _examples
FROM named

-- name: decoded_level(factors, levels, code)
-- The names of the factor and the level that a code stands for.
-- example: factors = ['weather']
-- example: levels = [['clear', 'fog']]
-- example: code = key
-- within: SELECT {} FROM (SELECT 65536 AS key)
{
	factor: $factors[{code} >> 16],
	level: $levels[{code} >> 16][({code} & 65535) + 1]
}

-- name: gap_denominator(reported, absent, unreported)
-- The total of a column over the slices of one factor or pair of factors, as in space.PresenceAmong. Rows that lack the
-- factor count in proportion to the share of the other rows that report a level.
-- example: reported = 1
-- example: absent = 2
-- example: unreported = 3
-- within: SELECT {}
{reported} + {absent} * coalesce({reported} / nullif({reported} + {unreported}, 0), 1)
