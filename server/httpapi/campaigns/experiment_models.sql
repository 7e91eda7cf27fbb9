-- name: groupSums(outcomes, on_eval_set)
-- The sums of loop.Grouped for a model's outcomes on the target's examples of an evaluation set, and on the mixture.
-- An interval needs the sums by group, since the rows of a group are not independent.
-- n counts its rows, k its failures.
-- example: outcomes = SELECT _source, "group", eval_set, failed::INTEGER AS _failed, true AS _counts FROM s.judged
-- example: on_eval_set = eval_set = 'field'
WITH by_group AS (
	SELECT _source, count(*) AS n, sum(_failed) AS k
	FROM ({outcomes})
	WHERE (_source = 'target' AND {on_eval_set}) OR (_source = 'mixture' AND _counts)
	GROUP BY _source, "group"
)
SELECT
	_source,
	count(*) AS groups,
	sum(n) AS n,
	sum(k) AS k,
	sum(n * n) AS nn,
	sum(n * k) AS nk,
	sum(k * k) AS kk
FROM by_group
GROUP BY _source
