-- name: pairs(realOutcomes, pairs, scenario, anonymous_prefix, losses, measures)
-- Compares versions with their predecessors, on the examples that both have. An example counts with all its rows, so a
-- detector's false detections do. In a metric, it counts with their mean.
-- See the types Pair and Match of package monitoring.
-- example: pairs = ('1', '2', 5, 7, false)
-- example: scenario = weather::VARCHAR
-- example: losses = iou
-- example: measures = 1
WITH examples AS MATERIALIZED (
	SELECT
		model_version AS version,
		coalesce(_task, '') AS task,
		coalesce(_captured_by, '') AS source,
		_captured_at IS NOT NULL AS is_dated,
		coalesce(eval_set, '') AS eval_set,
		_measure AS measure,
		hash(_identity, _measure) AS identity,
		min(posted_at) AS posted,
		min(hash("group", _day)) AS cluster,
		if(_measure = 0, count(*), 1) AS outcomes,
		if(_measure = 0, sum(_value), avg(_value)) AS failures,
		bool_or(sample IS NOT NULL) AS is_sample,
		bool_or(starts_with(example, $anonymous_prefix)) AS is_anonymous,
		if(count(*) = 1, min(hash([{scenario}])), NULL) AS scenario
	FROM (SELECT *, unnest(range($measures)) AS _measure, unnest([{losses}]) AS _value FROM ({realOutcomes}))
	WHERE abs(_value) < 1e100
	GROUP BY 1, 2, 3, 4, 5, 6, 7
), latest AS (
	FROM examples
	QUALIFY row_number() OVER (PARTITION BY version, identity ORDER BY posted DESC, eval_set) = 1
), paired AS (
	-- The predecessor's result in the same version of the set is preferred. Each example counts once.
	SELECT
		newer.*,
		same.version IS NULL AND NOT newer.is_sample AND NOT newer.is_dated AS is_uncertain,
		if(same.version IS NULL, latest.scenario, same.scenario) <> newer.scenario AS differs,
		coalesce(same.outcomes, latest.outcomes) AS earlier_outcomes,
		coalesce(same.failures, latest.failures) AS earlier_failures
	FROM (VALUES {pairs}) pairs(older_version, newer_version, older_seal, newer_seal, is_dated)
	JOIN examples newer ON newer.version = newer_version AND newer.is_dated = pairs.is_dated
	JOIN latest ON latest.version = older_version AND latest.identity = newer.identity
	LEFT JOIN examples same
		ON same.version = older_version AND same.identity = newer.identity AND same.eval_set = newer.eval_set
	QUALIFY row_number() OVER (
		PARTITION BY newer.version, newer.identity ORDER BY same.version IS NULL, newer.posted, newer.eval_set
	) = 1
), clusters AS (
	SELECT
		version,
		task,
		source,
		is_dated,
		eval_set,
		measure,
		is_uncertain,
		cluster,
		count(*) AS examples,
		sum(greatest(outcomes, earlier_outcomes)) AS outcomes,
		count(*) FILTER (differs) AS differing,
		sum(earlier_failures) AS earlier,
		sum(earlier_failures ** 2) AS squared_earlier,
		sum(failures) AS later,
		bool_or(is_anonymous) AS is_anonymous
	FROM paired
	GROUP BY ALL
)
SELECT
	version,
	task,
	source,
	is_dated,
	eval_set,
	measure,
	is_uncertain,
	sum(differing) / sum(examples) AS differing,
	sum(examples)::DOUBLE AS examples,
	sum(outcomes)::DOUBLE AS rows,
	sum(earlier)::DOUBLE AS "before",
	sum(squared_earlier) AS squared_before,
	sum(later)::DOUBLE AS "after",
	-- A trainer's counts do not say which examples have failed, so the versions may disagree on every failure.
	sum(if(is_anonymous AND measure = 0, earlier + later, (later - earlier) ** 2)) AS squares
FROM clusters
GROUP BY ALL
ORDER BY ALL
