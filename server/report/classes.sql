-- name: class_values(schema, models, controls, condition)
-- The figures of each class on one evaluation set, as means over some models and over their controls.
-- example: models = ['net@1']
-- example: controls = ['net@2']
-- example: condition = true
WITH figures AS (
	SELECT
		class,
		metric,
		avg(value) FILTER (model_line || '@' || model_version IN $models) AS value,
		avg(value) FILTER (model_line || '@' || model_version IN $controls) AS control,
		bool_and(examples IS NULL) AS is_posted
	FROM "$schema".class_metrics
	WHERE model_line || '@' || model_version IN list_concat($models, $controls) AND {condition}
	GROUP BY class, metric
)
SELECT
	class,
	list(metric ORDER BY metric) AS metrics,
	list(value ORDER BY metric) AS "values",
	list(control ORDER BY metric) AS controls,
	list(is_posted ORDER BY metric) AS are_posted
FROM figures
WHERE value IS NOT NULL
GROUP BY class
-- Labels that are as varied as transcriptions are no classes.
QUALIFY count(*) OVER () <= 2000
ORDER BY class
