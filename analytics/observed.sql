-- "$weight", "$count" and the like are built-in columns of observations, which a space may have renamed.
-- example: weight = weight
-- example: count = count
-- example: level = weather::VARCHAR

-- name: create_observations(schema, weight, count, from, until, values)
-- example: from = observed_from
-- example: until = observed_until
-- example: values = struct_pack(factor := 'weather', value := weather::VARCHAR)
-- setup: DROP VIEW s._observations
CREATE VIEW "$schema"._observations AS
SELECT
	*,
	"$count" AS _count,
	"$weight" AS _weight,
	"$from" AS _from,
	"$until" AS _until,
	-- A window's end is exclusive, unless the window is an instant.
	greatest(epoch_us("$from"), epoch_us("$until") - 1) // 86_400_000_000 AS _day,
	-- The observation is derived from a dated outcome: see observedWindow in the package ingest.
	epoch_us("$until") - epoch_us("$from") = 1 AS _is_captured,
	[{values}] AS _values
FROM "$schema".observations
WHERE "$count" > 0

-- name: create_periods(schema)
-- This is the definition of the present. A week has the windows that end on its seven days, apart from those of an
-- earlier period that only reach into it.
-- setup: DROP VIEW s._periods
CREATE VIEW "$schema"._periods AS
WITH windows AS (
	SELECT
		_source,
		_day,
		epoch_us(min(_from)) // 86_400_000_000 AS start,
		min(_sequence) AS first_post,
		max(_sequence) AS last_post,
		bool_or(_is_captured) AS has_captures,
		min(_day) OVER (PARTITION BY _source) AS oldest,
		max(_day) OVER (PARTITION BY _source) AS newest,
		max(_day) OVER () AS today
	FROM "$schema"._observations
	GROUP BY _source, _day
), sources AS (
	SELECT
		_source,
		oldest,
		newest,
		min(_day) FILTER (_day = newest OR (_day > newest - 7 AND start > newest - 14)) AS own_week,
		min(_day) FILTER (_day = today OR (_day > today - 7 AND start > today - 14)) AS common_week,
		-- Dated outcomes count as if each day had its own post.
		min(first_post) = max(last_post) AND NOT bool_or(has_captures) AS has_one_post,
		-- A regular source that is up to a week late keeps its own last week, so that the mixture of sources stays the
		-- same. One that has never posted beside the newest sources has been replaced by them.
		oldest < newest
			AND today - newest <= 7 + least(6, arg_max(_day - start, _day))
			AND newest >= min(oldest) FILTER (newest = today) OVER () AS is_active
	FROM windows
	GROUP BY _source, oldest, newest, today
)
SELECT
	_source,
	oldest,
	newest,
	has_one_post,
	CASE WHEN has_one_post AND count(*) OVER () = 1 THEN oldest WHEN is_active THEN own_week ELSE common_week END AS since,
	if(has_one_post, oldest, own_week) AS since_alone
FROM sources

-- name: create_things(schema)
-- setup: DROP VIEW s._things
CREATE VIEW "$schema"._things AS
SELECT
	*,
	if("group" IS NULL, _count, _count / sum(_count) OVER (PARTITION BY _source, "group"))::DOUBLE AS _counted,
	_counted * _weight AS _things
FROM "$schema"._observations o
SEMI JOIN "$schema"._periods p ON o._source = p._source AND o._day >= p.since

-- name: observed_values(factor, level, from, until, weight, count, schema)
-- The rows of the view observed for one factor.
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
				{level} AS value,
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

-- name: create_uses(schema, absent, requested_levels, sample_levels, outcome_levels)
-- Each CTE has an amount n per factor and level.
-- example: sample_levels = {level_counts}
-- example: outcome_levels = {level_counts}
-- setup: DROP VIEW s._uses
CREATE VIEW "$schema"._uses AS
WITH requested AS (
	SELECT factor, level, sum(n) AS n
	FROM ({requested_levels})
	GROUP BY ALL
), made AS (
	FROM ({sample_levels}) WHERE level <> $absent
), evaluated AS (
	FROM ({outcome_levels}) WHERE level <> $absent
)
SELECT factor, level, requested.n AS requested, made.n AS made, evaluated.n AS evaluated
FROM requested
FULL JOIN made USING (factor, level)
FULL JOIN evaluated USING (factor, level)

-- name: create_drift(schema, space, absent)
-- The result divides each amount by its factor's total.
-- setup: DROP VIEW s.drift
CREATE VIEW "$schema".drift AS
WITH target AS (
	SELECT factor, level, share AS n, position
	FROM main.targets
	WHERE space = $space AND version = (SELECT max(version) FROM main.targets WHERE space = $space)
), reported AS (
	SELECT
		factor,
		value,
		_weight * if("group" IS NULL, _count, _count / sum(_count) OVER (PARTITION BY factor, _source, "group")) AS things
	FROM (SELECT _source, "group", _count, _weight, unnest(_values, recursive := true) FROM "$schema"._things)
	WHERE value IS NOT NULL
), observed AS (
	SELECT factor, value AS level, sum(things) AS n
	FROM reported
	WHERE value <> $absent
	GROUP BY ALL
)
SELECT
	factor,
	level,
	round(target.n / sum(target.n) OVER same_factor, 6) AS target,
	round(coalesce(observed.n, 0) / sum(observed.n) OVER same_factor, 6) AS observed,
	round(coalesce(uses.requested, 0) / sum(uses.requested) OVER same_factor, 6) AS requested,
	round(coalesce(uses.made, 0) / sum(uses.made) OVER same_factor, 6) AS made,
	round(coalesce(uses.evaluated, 0) / sum(uses.evaluated) OVER same_factor, 6) AS evaluated,
	coalesce(observed.n, 0) AS things
FROM target
FULL JOIN observed USING (factor, level)
FULL JOIN "$schema"._uses uses USING (factor, level)
WINDOW same_factor AS (PARTITION BY factor)
ORDER BY min(position) OVER (PARTITION BY factor), position NULLS LAST, things DESC, level

-- name: level_counts(factor, level, schema, table, condition)
-- example: table = samples
-- example: condition = split = 'train'
SELECT $factor AS factor, _level::VARCHAR AS level, n
FROM (SELECT {level} AS _level, count(*) AS n FROM "$schema".{table} WHERE {condition} GROUP BY ALL)

-- name: requested_levels(factor, level, space, names)
-- The samples that rounds requested of one factor, under its current name and those of its levels.
-- example: level = level
-- example: names = 'weather'
SELECT $factor AS factor, {level} AS level, samples AS n
FROM main.requested
WHERE space = $space AND factor IN ({names})
