-- name: create_class_metrics(schema, metrics, label, prefix)
-- The metrics that were posted for each class, and the accuracy of its outcomes.
-- example: metrics = {metric: 'iou', value: iou}
-- example: label = 'label'
-- example: prefix = '(class) '
-- setup: DROP VIEW s.class_metrics
CREATE VIEW "$schema".class_metrics AS
SELECT model_line, model_version, task, eval_set, class, posted.metric, posted.value, NULL::BIGINT AS examples
FROM (
	SELECT
		model_line,
		model_version,
		_task AS task,
		eval_set,
		substr(example, length($prefix) + 1) AS class,
		unnest([{metrics}]::STRUCT(metric VARCHAR, value DOUBLE)[]) AS posted
	FROM "$schema".outcomes
	WHERE starts_with(example, $prefix)
)
WHERE posted.value IS NOT NULL

UNION ALL

SELECT model_line, model_version, _task, eval_set, "$label"::VARCHAR, 'accuracy', avg(correct::INTEGER), count(*)
FROM "$schema".outcomes
WHERE correct IS NOT NULL AND "$label" IS NOT NULL
GROUP BY ALL
