-- Times are in Unix microseconds. The bound on the time lets DuckDB skip the row groups of older observations.
-- example: until = observed_until
-- example: count = count
-- example: since = '2026-12-01'::TIMESTAMPTZ

-- name: newest_observation(schema, until, count, since)
SELECT coalesce(epoch_us(max("$until")), 0)
FROM "$schema".observations
WHERE "$until" >= {since} AND "$count" > 0

-- name: recent_values(schema, level, from, until, weight, count, since)
-- The items with each value of one factor. Their weight halves with each day of age.
-- example: level = weather::VARCHAR
-- example: from = observed_from
-- example: weight = weight
WITH reported AS (
	FROM (
		SELECT
			{level} AS value,
			_source AS source,
			"group",
			epoch_us("$from") AS since,
			epoch_us("$until") AS until,
			"$weight" AS weight,
			"$count" AS n
		FROM "$schema".observations
		WHERE "$until" >= {since}
	)
	WHERE value IS NOT NULL AND n > 0
), hourly AS (
	SELECT
		value, source, "group", weight,
		greatest(1, round((until - since) / 86400e6)) AS days,
		round(until / 3600e6) / 24 AS day,
		min(since) AS earliest,
		max(until) AS latest,
		sum(n)::DOUBLE AS n
	FROM reported
	GROUP BY ALL
), sources AS (
	-- A source that posts several days at once does not age until its next post is due, for up to a week.
	SELECT
		source,
		greatest(max(day), max(max(day)) OVER () - least(arg_max(days, (day, days)), 7) + 1) AS today
	FROM hourly
	GROUP BY source
), discounted AS (
	SELECT
		value, earliest, latest,
		-- A group is one item, which is split among its rows.
		CASE WHEN "group" IS NULL THEN n ELSE n / sum(n) OVER (PARTITION BY source, "group") END AS n,
		-- The items of a longer period are spread evenly over its days.
		weight * pow(0.5, today - day) * (2 - pow(0.5, days - 1)) / days AS weight
	FROM hourly JOIN sources USING (source)
)
-- No item counts more than once.
SELECT value, sum(n * weight) / max(max(weight)) OVER () AS items, min(earliest) AS earliest, max(latest) AS latest
FROM discounted
GROUP BY value
ORDER BY value
