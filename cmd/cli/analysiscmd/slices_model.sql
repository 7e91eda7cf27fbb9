-- name: spaces_of_model(line, version)
SELECT DISTINCT space
FROM main.evaluated_on
WHERE model_line = $line AND model_version = $version
ORDER BY space

-- name: outcomes_of_model(schema, line, version, whole_set, class_prefix)
-- Rows with the metrics of a whole set or of a class are no examples.
SELECT *
FROM "$schema".current_outcomes
WHERE model_line = $line AND model_version = $version
	AND example <> $whole_set AND NOT starts_with(example, $class_prefix)
