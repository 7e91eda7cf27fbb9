-- name: levelUses(schema, space, version)
-- Each level's shares of the requested samples, the committed samples and the evaluated examples.
SELECT
	factor,
	level,
	round(coalesce(requested, 0) / sum(requested) OVER same_factor, 6) AS requested,
	round(coalesce(made, 0) / sum(made) OVER same_factor, 6) AS made,
	round(coalesce(evaluated, 0) / sum(evaluated) OVER same_factor, 6) AS evaluated
FROM "$schema"._uses
FULL JOIN (SELECT factor, level FROM main.targets WHERE space = $space AND version = $version) USING (factor, level)
WINDOW same_factor AS (PARTITION BY factor)

-- name: trainingSamples(schema, columns)
-- example: columns = weather
SELECT {columns}, count(*)::DOUBLE AS _rows
FROM "$schema".samples
WHERE split = 'train'
GROUP BY ALL

-- name: outcomes(schema, columns)
-- example: columns = weather
SELECT {columns}, count(*)::DOUBLE AS _rows
FROM "$schema".outcomes
GROUP BY ALL
