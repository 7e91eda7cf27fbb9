-- name: create_epochs(schema, epoch, figures, key, measures, prefix)
-- The learning curves. A posted figure takes precedence over a mean of the same name. A job that posts an epoch again
-- has restarted, so the higher epochs that it posted before are left out.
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
		(_sequence::HUGEINT << 32) + _row AS position
	FROM "$schema".epoch_outcomes
	WHERE "$figures" IS NOT NULL
), latest AS (
	SELECT
		model_line AS _line,
		model_version AS _version,
		_task,
		eval_set AS _set,
		"$epoch" AS _epoch,
		[{measures}]::STRUCT(metric VARCHAR, value DOUBLE)[] AS _measures,
		(_sequence::HUGEINT << 32) + _row AS _position,
		count(*) OVER same_example > 1 AS _is_repeat
	FROM "$schema".epoch_outcomes
	WHERE "$figures" IS NULL
	WINDOW same_example AS (PARTITION BY model_line, model_version, _task, eval_set, "$epoch", hash({key}))
	QUALIFY _position = max(_position) OVER same_example
), curves AS (
	SELECT
		model_line, model_version, task, eval_set, epoch, class,
		figure.key AS metric,
		arg_max(figure.value, position) AS value,
		NULL::BIGINT AS examples,
		max(position) AS last_post,
		CASE WHEN count(*) > 1 THEN max(position) END AS last_repeat
	FROM posted
	GROUP BY ALL

	UNION ALL

	SELECT
		_line, _version, _task, _set, _epoch, NULL, measure.metric, avg(measure.value), count(*),
		max(_position), max(_position) FILTER (_is_repeat)
	FROM (SELECT * EXCLUDE (_measures), unnest(_measures) AS measure FROM latest)
	WHERE measure.value IS NOT NULL
	GROUP BY ALL
)
SELECT * EXCLUDE (last_post, last_repeat)
FROM curves
WINDOW
	same_epoch AS (PARTITION BY model_line, model_version, task, eval_set, epoch),
	lower_epochs AS (
		PARTITION BY model_line, model_version, task, eval_set
		ORDER BY epoch GROUPS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING
	)
QUALIFY max(last_post) OVER same_epoch > coalesce(max(last_repeat) OVER lower_epochs, 0)
	AND row_number() OVER (
		PARTITION BY model_line, model_version, task, eval_set, epoch, class, metric
		ORDER BY examples NULLS FIRST
	) = 1
