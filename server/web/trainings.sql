-- name: curve_series(schema, of_models, line, campaign, fixed_set)
-- The learning curves that some trials have. The first is the one that is most like the figure that ranks them.
-- example: of_models = true
WITH ends AS (
	SELECT model_version, task, eval_set, metric, arg_max(value, epoch) AS last, count(examples) > 0 AS is_mean
	FROM "$schema".epochs
	WHERE {of_models} AND class IS NULL
	GROUP BY ALL
), ranking AS (
	SELECT first(metric ORDER BY entry) AS ranked_metric, first(eval_set ORDER BY entry) AS ranked_set
	FROM main.learned_from
	WHERE campaign = $campaign AND model_line = $line
)
SELECT task, eval_set, metric, list(model_version) FILTER (NOT isfinite(last)) AS diverged
FROM ends, ranking
GROUP BY task, eval_set, metric, ranked_metric, ranked_set
ORDER BY
	metric IS DISTINCT FROM ranked_metric,
	metric <> 'accuracy',
	starts_with(eval_set || '@', ranked_set || '@') IS NOT TRUE,
	starts_with(eval_set, $fixed_set),
	bool_or(is_mean) DESC,
	count(*) DESC,
	metric, task, eval_set
LIMIT 1000

-- name: curve_points(schema, of_models, task, eval_set, metric, most, best_epochs)
-- The trials' curves. A long one is thinned to about most points, and keeps its first, its last and the best epochs.
-- example: of_models = true
-- example: most = 100
-- example: best_epochs = [1]
WITH kept AS (
	SELECT model_version, epoch, value
	FROM "$schema".epochs
	WHERE {of_models} AND class IS NULL AND metric = $metric
		AND coalesce(task, '') = $task AND coalesce(eval_set, '') = $eval_set
	WINDOW curve AS (PARTITION BY model_version)
	QUALIFY (row_number() OVER (curve ORDER BY epoch) - 1) % ceil(count(*) OVER curve / $most) = 0
		OR epoch = max(epoch) OVER curve
		OR list_contains($best_epochs::DOUBLE[], epoch)
)
SELECT model_version AS version, list(epoch ORDER BY epoch) AS epochs, list(value::VARCHAR ORDER BY epoch) AS "values"
FROM kept
GROUP BY model_version
