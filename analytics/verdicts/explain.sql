-- name: shifts(schema, controls, campaigns, is_control, levels, limit)
-- For each factor that differs between the training samples of the controls and of the campaigns, the levels whose shares
-- differ most. levels is the list of a sample's levels, and factor is an index into it.
-- example: controls = 'a'
-- example: campaigns = 'b'
-- example: is_control = round = 1
-- example: levels = [weather::VARCHAR]
WITH chosen AS (
	-- Large campaigns are sampled.
	SELECT {is_control} AS is_control, {levels} AS levels
	FROM "$schema".samples
	WHERE split = 'train' AND campaign IN ({controls}, {campaigns}) AND hash(_reference, _row) % (
		SELECT 1 + sum(quota) // 200000 FROM main.components WHERE campaign IN ({controls}, {campaigns})
	) = 0
), counted AS (
	SELECT factor, level, count_if(is_control) AS control, count_if(NOT is_control) AS steered
	FROM (SELECT is_control, unnest(levels) AS level, unnest(range(len(levels))) AS factor FROM chosen)
	GROUP BY ALL
), shares AS (
	SELECT
		factor,
		level,
		control / sum(control) OVER same_factor AS before,
		steered / sum(steered) OVER same_factor AS after
	FROM counted
	WINDOW same_factor AS (PARTITION BY factor)
)
SELECT factor, coalesce(level, 'unknown') AS level, before AS control, after AS share,
	round(sum(abs(after - before)) OVER (PARTITION BY factor) / 2, 9) AS distance
FROM shares
QUALIFY distance BETWEEN 0.02 AND 1
	AND row_number() OVER (PARTITION BY factor ORDER BY abs(after - before) DESC, level) <= $limit
ORDER BY distance DESC, factor, round(abs(after - before), 9) DESC, after DESC, level
