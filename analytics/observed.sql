-- "$weight", "$count" and the like are built-in columns of observations, which a space may have renamed.
-- example: weight = weight
-- example: count = count
-- example: level = weather::VARCHAR

-- name: create_things(schema, weight, count)
-- setup: DROP VIEW s._things
CREATE VIEW "$schema"._things AS
SELECT *, _counted * "$weight" AS _things
FROM (
	SELECT
		*,
		CASE
			WHEN "group" IS NULL THEN "$count"
			ELSE "$count" / sum("$count") OVER (PARTITION BY _source, "group")
		END::DOUBLE AS _counted
	FROM "$schema".observations
	WHERE "$count" > 0
)

-- name: observed_values(factor, level, new_values, path, from, until, weight, count, schema)
-- The rows of the view observed for one factor.
-- example: new_values = new_values
-- example: from = observed_from
-- example: until = observed_until
SELECT
	$factor AS factor,
	value,
	source,
	since AS observed_from,
	until AS observed_until,
	sum(n * weight)::DOUBLE AS things,
	sum(n)::DOUBLE AS counted
FROM (
	WITH reported AS NOT MATERIALIZED (
		FROM (
			SELECT
				coalesce({level}, json_extract_string("$new_values", $path)) AS value,
				_source AS source,
				"group",
				"$from" AS since,
				"$until" AS until,
				"$weight" AS weight,
				"$count" AS n
			FROM "$schema".observations
		)
		WHERE value IS NOT NULL AND n > 0
	)
	-- Rows without a group count as they are.
	SELECT value, source, since, until, weight, n
	FROM reported
	WHERE "group" IS NULL

	UNION ALL

	-- A group counts as one item, which is split among its values by their counts.
	SELECT value, source, since, until, weight, n / sum(n) OVER (PARTITION BY source, "group")
	FROM (
		SELECT value, source, "group", min(since) AS since, max(until) AS until, max(weight) AS weight, sum(n) AS n
		FROM reported
		WHERE "group" IS NOT NULL
		GROUP BY ALL
	)
)
GROUP BY ALL

-- name: create_drift(schema, space, absent, requested_levels, sample_levels, outcome_levels)
-- Each CTE has an amount n per factor and level. The result divides each amount by its factor's total.
-- example: sample_levels = {level_counts}
-- example: outcome_levels = {level_counts}
-- setup: DROP VIEW s.drift
CREATE VIEW "$schema".drift AS
WITH target AS (
	SELECT factor, level, share AS n, position
	FROM main.targets
	WHERE space = $space AND version = (SELECT max(version) FROM main.targets WHERE space = $space)
), observed AS (
	SELECT factor, value AS level, sum(things) AS n
	FROM "$schema".observed
	WHERE value <> $absent
	GROUP BY ALL
), requested AS (
	SELECT factor, level, sum(n) AS n
	FROM ({requested_levels})
	GROUP BY ALL
), made AS (
	FROM ({sample_levels}) WHERE level <> $absent
), evaluated AS (
	FROM ({outcome_levels}) WHERE level <> $absent
)
SELECT
	factor,
	level,
	round(target.n / sum(target.n) OVER same_factor, 6) AS target,
	round(coalesce(observed.n, 0) / sum(observed.n) OVER same_factor, 6) AS observed,
	round(coalesce(requested.n, 0) / sum(requested.n) OVER same_factor, 6) AS requested,
	round(coalesce(made.n, 0) / sum(made.n) OVER same_factor, 6) AS made,
	round(coalesce(evaluated.n, 0) / sum(evaluated.n) OVER same_factor, 6) AS evaluated,
	coalesce(observed.n, 0) AS things
FROM target
FULL JOIN observed USING (factor, level)
FULL JOIN requested USING (factor, level)
FULL JOIN made USING (factor, level)
FULL JOIN evaluated USING (factor, level)
WINDOW same_factor AS (PARTITION BY factor)
ORDER BY min(position) OVER same_factor, position NULLS LAST, things DESC, level

-- name: level_counts(factor, level, schema, table, condition)
-- example: table = samples
-- example: condition = split = 'train'
SELECT $factor AS factor, {level} AS level, count(*) AS n
FROM "$schema".{table}
WHERE {condition}
GROUP BY ALL

-- name: requested_levels(factor, level, space, names)
-- The samples that rounds requested of one factor, under its current name and those of its levels.
-- example: level = level
-- example: names = 'weather'
SELECT $factor AS factor, {level} AS level, samples AS n
FROM main.requested
WHERE space = $space AND factor IN ({names})
