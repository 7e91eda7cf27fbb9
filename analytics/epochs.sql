-- example: epoch = 'epoch'
-- example: figures = 'figures'
-- example: rank = 'job_rank'
-- example: key = example, weather

-- name: touched_epochs(schema, epoch, condition)
-- example: condition = _reference >= 1
SELECT DISTINCT model_line, model_version, "$epoch"::DOUBLE AS epoch
FROM "$schema".epoch_outcomes
WHERE {condition}

-- name: delete_epoch_means(space, touched_epochs)
-- Returns the sequences from which the deleted means have their rows.
DELETE FROM _epoch_means
WHERE space = $space AND (model_line, model_version, epoch) IN ({touched_epochs})
RETURNING first_sequence

-- name: insert_epoch_means(schema, space, epoch, figures, rank, key, last_values, means, first, touched_epochs)
-- The means over the examples of some epochs. Of an example's rows, the last counts. An epoch was restarted if rank 0
-- has repeated at least half of its examples. A sampler's padding repeats fewer, and other ranks may only lag.
-- example: last_values = arg_max_null(iou, _position) AS _m0
-- example: means = {metric: 'iou', value: avg(_m0), examples: count(_m0)}
-- example: first = 1
INSERT INTO _epoch_means
WITH posted AS (
	SELECT *, (_sequence << 32) + _row AS _position
	FROM "$schema".epoch_outcomes
	WHERE _sequence >= $first::UBIGINT
		AND "$figures" IS NULL
		AND (model_line, model_version, "$epoch") IN ({touched_epochs})
), examples AS (
	SELECT
		model_line, model_version, _task, eval_set, "$epoch" AS _epoch, hash({key}) AS _key,
		any_value(CASE WHEN _source IN ('pinned', 'probe') THEN '/' || _source ELSE '' END) AS _suffix,
		{last_values},
		min(_sequence) AS _first,
		max(_position) AS _last,
		count(*) FILTER ("$rank" IS NULL) AS _lead_rows,
		max(_position) FILTER ("$rank" IS NULL) AS _lead_last
	FROM posted
	GROUP BY ALL
), epochs AS (
	SELECT
		model_line, model_version, _task, eval_set, _epoch, _suffix,
		unnest([{means}]) AS mean,
		count(*) AS outcomes,
		max(_last) AS last_post,
		CASE WHEN 2 * count(*) FILTER (_lead_rows > 1) >= count(*) FILTER (_lead_rows > 0)
			THEN max(_lead_last) FILTER (_lead_rows > 1)
		END AS last_restart,
		min(_first) AS first_sequence
	FROM examples
	GROUP BY model_line, model_version, _task, eval_set, _epoch, _suffix
)
SELECT
	$space, model_line, model_version, _task, eval_set, _epoch, _suffix, mean.metric, mean.value, mean.examples,
	outcomes, last_post, last_restart, first_sequence
FROM epochs
WHERE mean.examples > 0

-- name: epoch_points(schema, space, epoch, figures, rank, prefix, condition)
-- The posted figures and the means of the trainings that match a condition. A job that posts an epoch again has
-- restarted, so the higher epochs that it posted before are left out.
-- example: prefix = '(class) '
-- example: condition = true
WITH posted AS (
	SELECT
		model_line,
		model_version,
		_task AS task,
		eval_set,
		"$epoch" AS epoch,
		CASE WHEN starts_with(example, $prefix) THEN substr(example, length($prefix) + 1) END AS class,
		unnest(map_entries("$figures"::JSON::MAP(VARCHAR, DOUBLE))) AS figure,
		"$rank" IS NULL AS is_lead,
		(_sequence << 32) + _row AS position
	FROM "$schema".epoch_outcomes
	WHERE "$figures" IS NOT NULL AND {condition}
), points AS (
	SELECT
		model_line, model_version, task, eval_set, epoch, class,
		figure.key AS metric,
		arg_max(figure.value, position) AS value,
		NULL::BIGINT AS examples,
		NULL::VARCHAR AS suffix,
		NULL::BIGINT AS outcomes,
		max(position) AS last_post,
		CASE WHEN count(*) FILTER (is_lead) > 1 THEN max(position) FILTER (is_lead) END AS last_restart
	FROM posted
	GROUP BY ALL

	UNION ALL

	SELECT
		model_line, model_version, task, eval_set, epoch, NULL, metric || suffix, value, examples,
		suffix, outcomes, last_post, last_restart
	FROM main._epoch_means
	WHERE space = $space AND {condition}
)
SELECT * EXCLUDE (last_post, last_restart)
FROM points
WINDOW
	same_epoch AS (PARTITION BY model_line, model_version, task, eval_set, epoch),
	lower_epochs AS (
		PARTITION BY model_line, model_version, task, eval_set
		ORDER BY epoch GROUPS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING
	)
QUALIFY max(last_post) OVER same_epoch > coalesce(max(last_restart) OVER lower_epochs, 0)

-- name: create_epochs(schema, epoch_points)
-- The learning curves. A posted figure takes precedence over a mean of the same name.
-- setup: DROP VIEW s.epochs
CREATE VIEW "$schema".epochs AS
SELECT * EXCLUDE (suffix, outcomes)
FROM ({epoch_points})
QUALIFY row_number() OVER (
	PARTITION BY model_line, model_version, task, eval_set, epoch, class, metric
	ORDER BY examples NULLS FIRST
) = 1

-- name: final_sets(schema, epoch_points, of_version, final_epoch, metrics, best)
-- The final epochs of a version's sets, except for the sets on which a client has posted outcomes.
-- example: of_version = model_line = 'net' AND model_version = '1'
-- example: final_epoch = 'final_epoch'
-- example: metrics = ['iou']
WITH sources AS (
	SELECT task, eval_set, epoch, max(outcomes) AS outcomes, bool_or(examples IS NULL AND metric IN $metrics::VARCHAR[]) AS has_metric
	FROM ({epoch_points})
	GROUP BY task, eval_set, epoch, suffix
), epochs AS (
	SELECT task, eval_set, epoch, sum(outcomes)::BIGINT AS outcomes, bool_or(has_metric) AS has_metric
	FROM sources
	GROUP BY ALL
), marked AS (
	SELECT
		*,
		coalesce(epoch = $best::DOUBLE, true) AS may_be_final,
		lag(outcomes IGNORE NULLS) OVER (PARTITION BY task, eval_set ORDER BY epoch) AS earlier
	FROM epochs
)
SELECT
	task,
	eval_set,
	max(epoch) FILTER (may_be_final AND outcomes > 0) AS epoch,
	max(epoch) FILTER (may_be_final AND has_metric) AS figures_epoch,
	coalesce(arg_max(outcomes, epoch) FILTER (may_be_final), 0) AS examples,
	coalesce(arg_max_null(earlier, epoch) FILTER (may_be_final AND outcomes > 0), 0) AS earlier_examples
FROM marked
ANTI JOIN (
	SELECT DISTINCT _task AS task, eval_set FROM "$schema".outcomes WHERE {of_version} AND "$final_epoch" IS NULL
) USING (task, eval_set)
GROUP BY task, eval_set
HAVING bool_or(outcomes > 0 OR has_metric)
ORDER BY ALL

-- name: derived_outcomes(schema, of_version, final_epoch)
-- collectVoids reads these columns by position.
-- example: of_version = model_line = 'net' AND model_version = '1'
-- example: final_epoch = 'final_epoch'
SELECT _reference::UBIGINT, _row::UINTEGER
FROM "$schema".outcomes
WHERE {of_version} AND "$final_epoch" IS NOT NULL
ORDER BY ALL

-- name: rows_of_epoch(schema, of_version, task, eval_set, epoch, number, figures, are_figures)
-- example: of_version = model_line = 'net' AND model_version = '1'
-- within: FROM {}
"$schema".epoch_outcomes
WHERE {of_version} AND _task = $task AND eval_set = $eval_set AND "$epoch" = $number::DOUBLE
	AND ("$figures" IS NOT NULL) = $are_figures

-- name: final_rows(columns, rows_of_epoch, superseded)
-- readFinalRows reads the columns by position.
-- example: columns = example
-- example: superseded = SELECT 1::UBIGINT, 1::UINTEGER
SELECT {columns}
FROM (FROM {rows_of_epoch})
ANTI JOIN ({superseded}) AS _superseded(_reference, _row) USING (_reference, _row)
ORDER BY _sequence, _row
