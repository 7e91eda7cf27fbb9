-- name: rates(schema, campaign, slice, level, unknown, other, window, max_steps, max_series)
-- The attempts of a campaign in a slice, by time step and level, for the last $window seconds in which there were any.
-- Rejected attempts have no level. Times are whole seconds since 1970.
-- example: slice = weather IN ('fog')
-- example: level = weather
WITH attempts AS (
	SELECT epoch_ms(committed_at) // 1000 AS second, coalesce({level}::VARCHAR, $unknown) AS level
	FROM "$schema".samples
	WHERE campaign = $campaign AND {slice}
	UNION ALL
	SELECT epoch_ms(judged_at) // 1000, NULL
	FROM "$schema".verdicts
	WHERE campaign = $campaign AND {slice}
),
span AS (
	SELECT greatest(min(second), max(second) - $window + 1) AS start, max(second) AS stop
	FROM attempts
),
-- The shortest step that covers the span in $max_steps steps. The last length fits the longest window.
grid AS (
	SELECT start, (
		SELECT min(length)
		FROM unnest(
			[1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21600, 43200, 86400, 604800]
		) lengths(length)
		WHERE length * $max_steps > stop - start
	) AS step
	FROM span
),
recent AS (
	SELECT second // step AS bucket, step, level, count(*) AS attempts
	FROM attempts, grid
	WHERE second // step >= start // step
	GROUP BY bucket, step, level
),
-- The rarest levels are merged, to fit $max_series series.
ranked AS (
	SELECT level, row_number() OVER (ORDER BY sum(attempts) DESC, level) AS place, count(*) OVER () AS levels
	FROM recent
	WHERE level IS NOT NULL
	GROUP BY level
)
SELECT
	bucket,
	step,
	if(levels > $max_series AND place >= $max_series, $other, level) AS series,
	sum(attempts) AS attempts
FROM recent
LEFT JOIN ranked USING (level)
GROUP BY bucket, step, series
ORDER BY bucket
