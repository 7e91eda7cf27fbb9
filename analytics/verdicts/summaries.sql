-- name: summary(outcomes_on_set, metric, whole_set, class_prefix)
-- A model's values of a metric on one set. See the type summary.
-- example: metric = iou
SELECT
	any_value(value) FILTER (example = $whole_set) AS whole_set,
	map_from_entries(list((substr(example, length($class_prefix) + 1), value)) FILTER (is_class)) AS classes,
	count(*) FILTER (NOT is_class) AS others,
	any_value(value) FILTER (NOT is_class) AS other,
	max(eval_set) AS eval_set
FROM (
	SELECT example, starts_with(example, $class_prefix) AS is_class, avg("$metric") AS value, max(eval_set) AS eval_set
	FROM ({outcomes_on_set})
	GROUP BY example
)
