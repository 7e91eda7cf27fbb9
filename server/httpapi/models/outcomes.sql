-- A failure rate is the mean of NOT correct, so it leaves out the rows without that column, and is NULL if none has it.

-- name: selected(schema, line, version, task, eval_set, on_eval_set)
-- The outcomes of a model version. An empty task or evaluation set selects all.
-- example: on_eval_set = eval_set = 'field'
FROM "$schema".outcomes
WHERE model_line = $line
	AND model_version = $version
	AND ($task = '' OR _task = $task)
	AND ($eval_set = '' OR {on_eval_set})

-- name: summary(selected, factorSummary, metricSummary)
-- One row with the totals of the selected outcomes, and lists with a summary of each factor and metric.
SELECT
	count(*) AS rows,
	count(*) FILTER (NOT correct) AS failures,
	avg((NOT correct)::DOUBLE) AS rate,
	count(*) FILTER (origin = 'real') AS real_rows,
	avg((NOT correct)::DOUBLE) FILTER (origin = 'real') AS real_rate,
	count(uri) AS uris,
	[{factorSummary}] AS factors,
	[{metricSummary}] AS metrics
FROM ({selected})

-- name: factorSummary(factor, level, absent, below, above)
-- An api.FactorSummary. below and above are the conditions that a value is outside the range of a numeric factor.
-- within: SELECT {} FROM s.outcomes
-- example: level = size__level
-- example: below = size < 0
-- example: above = size > 2
{
	factor: $factor,
	known: count(*) FILTER ({level} <> $absent),
	absent: count(*) FILTER ({level} = $absent),
	unknown: count(*) - count({level}),
	below: count(*) FILTER ({below}),
	above: count(*) FILTER ({above}),
	known_rate: avg((NOT correct)::DOUBLE) FILTER ({level} <> $absent),
	unknown_rate: avg((NOT correct)::DOUBLE) FILTER ({level} IS NULL),
	below_rate: avg((NOT correct)::DOUBLE) FILTER ({below}),
	above_rate: avg((NOT correct)::DOUBLE) FILTER ({above})
}

-- name: metricSummary(metric, unit, column, fails)
-- An api.MetricSummary.
-- within: SELECT {} FROM s.outcomes
-- example: column = iou
-- example: fails = iou < 0.5
{
	metric: $metric,
	unit: $unit,
	measured: count({column}),
	mean: avg({column}),
	failures: count(*) FILTER ({fails})
}

-- name: sets(selected)
-- The totals of the selected outcomes, by task and evaluation set.
SELECT
	coalesce(_task, '') AS task,
	coalesce(eval_set, '') AS eval_set,
	count(*) AS rows,
	count(*) FILTER (NOT correct) AS failures,
	avg((NOT correct)::DOUBLE) AS rate
FROM ({selected})
GROUP BY ALL
ORDER BY task, eval_set
