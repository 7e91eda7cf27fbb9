-- name: set_figures(schema, line, version, metric, unnamed, whole_set, class_prefix)
-- A model's value of a metric on each evaluation set: that of the whole set, or else the mean. A night corrects the
-- results of a model that it measures again.
-- example: metric = correct
SELECT
	coalesce(nullif(eval_set, ''), $unnamed) AS eval_set,
	count(DISTINCT example) FILTER (example <> $whole_set AND NOT starts_with(example, $class_prefix)) AS examples,
	coalesce(avg("$metric"::DOUBLE) FILTER (example = $whole_set), avg("$metric"::DOUBLE)) AS value
FROM "$schema".current_outcomes
WHERE model_line = $line AND model_version = $version
GROUP BY 1
