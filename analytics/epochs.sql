-- name: create_epochs(schema, epoch, figures, key, measures, prefix)
-- The learning curves. A posted figure takes precedence over a mean of the same name.
-- example: epoch = 'epoch'
-- example: figures = 'figures'
-- example: key = example, weather
-- example: measures = {metric: 'iou', value: iou}
-- example: prefix = '(class) '
-- setup: DROP VIEW s.epochs
CREATE VIEW "$schema".epochs AS
WITH posted AS (
	SELECT
		model_line,
		model_version,
		_task AS task,
		eval_set,
		"$epoch" AS epoch,
		CASE WHEN starts_with(example, $prefix) THEN substr(example, length($prefix) + 1) END AS class,
		unnest(map_entries("$figures"::JSON::MAP(VARCHAR, DOUBLE))) AS figure,
		(_sequence, _row) AS position
	FROM "$schema".epoch_outcomes
	WHERE "$figures" IS NOT NULL
), latest AS (
	SELECT
		model_line AS _line,
		model_version AS _version,
		_task,
		eval_set AS _set,
		"$epoch" AS _epoch,
		[{measures}]::STRUCT(metric VARCHAR, value DOUBLE)[] AS _measures
	FROM "$schema".epoch_outcomes
	WHERE "$figures" IS NULL
	QUALIFY row_number() OVER (
		PARTITION BY model_line, model_version, _task, eval_set, "$epoch", hash({key})
		ORDER BY _sequence DESC, _row DESC
	) = 1
), curves AS (
	SELECT
		model_line, model_version, task, eval_set, epoch, class,
		figure.key AS metric,
		arg_max(figure.value, position) AS value,
		NULL::BIGINT AS examples
	FROM posted
	GROUP BY ALL

	UNION ALL

	SELECT _line, _version, _task, _set, _epoch, NULL, measure.metric, avg(measure.value), count(*)
	FROM (SELECT * EXCLUDE (_measures), unnest(_measures) AS measure FROM latest)
	WHERE measure.value IS NOT NULL
	GROUP BY ALL
)
FROM curves
QUALIFY row_number() OVER (
	PARTITION BY model_line, model_version, task, eval_set, epoch, class, metric
	ORDER BY examples NULLS FIRST
) = 1
