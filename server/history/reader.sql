-- name: realOutcomes(schema, line, versions)
-- The outcomes of some versions on real examples from deployment.
-- example: versions = '1', '2'
FROM "$schema".outcomes
WHERE model_line = $line
	AND model_version IN ({versions})
	AND origin = 'real'
	AND _source = 'target'
	AND correct IS NOT NULL

-- name: inSlice(condition)
-- example: condition = weather IN ('fog')
-- within: SELECT {} FROM s.outcomes
CASE WHEN {condition} THEN 'yes' END

-- name: evaluations(realOutcomes, sealed, columns, width, max_levels)
-- A row for each evaluation, with the counts of the values of some columns. sealed lists the versions with the sequences
-- of their sealing.
-- example: sealed = ('1', 7)
-- example: columns = weather::VARCHAR
-- example: width = 1
-- example: max_levels = 9
WITH results AS MATERIALIZED (
	SELECT
		{
			version: model_version,
			task: coalesce(_task, ''),
			eval_set: coalesce(eval_set, ''),
			late_day: if(_sequence > _sealed_at, epoch_us(posted_at) // 86400000000, -1)
		} AS evaluation,
		epoch_us(posted_at) AS posted,
		hash("group") AS cluster,
		(NOT correct)::INTEGER AS failed,
		[{columns}] AS levels
	FROM ({realOutcomes})
	JOIN (VALUES {sealed}) sealed(model_version, _sealed_at) USING (model_version)
), clusters AS (
	SELECT evaluation, min(posted) AS posted, count(*)::DOUBLE AS n, sum(failed)::DOUBLE AS k
	FROM results
	GROUP BY evaluation, cluster
), totals AS (
	-- The design effect is the variance between the groups, over that of independent rows.
	SELECT
		evaluation,
		min(posted) AS first_post,
		sum(n) AS rows,
		sum(k) AS failures,
		failures / rows AS rate,
		(sum(k * k) - 2 * rate * sum(k * n) + rate * rate * sum(n * n)) / nullif(failures * (1 - rate), 0) AS effect,
		rows / count(*) AS rows_per_group
	FROM clusters
	GROUP BY evaluation
), cells AS (
	SELECT evaluation, position, value, count(*)::DOUBLE AS rows, sum(failed)::DOUBLE AS failures
	FROM (SELECT evaluation, failed, unnest(range($width)) AS position, unnest(levels) AS value FROM results)
	WHERE value IS NOT NULL
	GROUP BY ALL
), frequent AS (
	FROM cells
	QUALIFY row_number() OVER (PARTITION BY evaluation, position ORDER BY rows DESC, value) <= $max_levels
), listed AS (
	SELECT
		evaluation,
		list({position: position, value: value, rows: rows, failures: failures} ORDER BY position, value) AS cells
	FROM frequent
	GROUP BY evaluation
)
SELECT
	evaluation.version AS version,
	evaluation.task AS task,
	evaluation.eval_set AS eval_set,
	evaluation.late_day >= 0 AS is_late,
	first_post,
	rows,
	failures,
	coalesce(effect, rows_per_group) AS design_effect,
	cells
FROM totals
LEFT JOIN listed USING (evaluation)
ORDER BY is_late, first_post, eval_set

-- name: pairs(realOutcomes, pairs, scenario)
-- Compares versions with their predecessors, on the examples of one version of a set that both have. An example counts
-- with all its rows, so a detector's false detections do. differing counts the examples whose conditions contradict
-- each other.
-- example: pairs = ('1', '2')
-- example: scenario = weather::VARCHAR
WITH examples AS MATERIALIZED (
	SELECT
		model_version AS version,
		coalesce(_task, '') AS task,
		coalesce(eval_set, '') AS eval_set,
		hash(example) AS example,
		min(hash("group")) AS cluster,
		count(*) FILTER (NOT correct) AS failures,
		if(count(*) = 1, min(hash([{scenario}])), NULL) AS scenario
	FROM ({realOutcomes})
	GROUP BY ALL
), clusters AS (
	SELECT
		newer.version,
		newer.task,
		newer.eval_set,
		count(*) AS examples,
		count(*) FILTER (older.scenario <> newer.scenario) AS differing,
		sum(older.failures) AS earlier,
		sum(newer.failures) AS later
	FROM (VALUES {pairs}) pairs(older_version, newer_version)
	JOIN examples newer ON newer.version = newer_version
	JOIN examples older
		ON older.version = older_version
		AND older.task = newer.task
		AND older.eval_set = newer.eval_set
		AND older.example = newer.example
	GROUP BY newer.version, newer.task, newer.eval_set, newer.cluster
)
SELECT
	version,
	task,
	eval_set,
	sum(examples)::DOUBLE AS examples,
	sum(differing)::DOUBLE AS differing,
	sum(earlier)::DOUBLE AS "before",
	sum(later)::DOUBLE AS "after",
	sum((later - earlier) ** 2) AS squares
FROM clusters
GROUP BY ALL
