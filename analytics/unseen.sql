-- name: unseen_columns
-- within: SELECT {} FROM s.outcomes
example AS _example,
_group,
origin = 'synthetic' AND "sample" IS NOT NULL AS _generated,
coalesce(importance_weight, 1) AS _weight

-- name: unseen_failures(outcomes, stride, shared, limit)
-- The failure rate of a subsample of each model version's scenarios, as scanMeasured reads it. The outcomes of a group,
-- such as a block, are not independent: those that agree in the columns shared become one row.
-- example: outcomes = SELECT {unseen_columns}, 0 AS _age, 0 AS _drawn, 0 AS _0, 1 AS _measured, 1 AS _value FROM s.outcomes
-- example: shared = , _0
WITH chosen AS (
	SELECT * EXCLUDE (_generated, _drawn, _value)
	FROM ({outcomes})
	WHERE _generated AND hash(_example) % $stride = 0
), scenarios AS (
	SELECT * REPLACE (avg(_measured) OVER scenario AS _measured)
	FROM chosen
	WINDOW scenario AS (PARTITION BY _age, _group {shared})
	QUALIFY row_number() OVER (scenario ORDER BY chosen) = 1
), ranked AS (
	SELECT row_number() OVER (PARTITION BY _age ORDER BY md5(_example), scenarios) AS _rank, *
	FROM scenarios
)
SELECT
	_rank,
	_measured,
	* EXCLUDE (_rank, _example, _group, _age, _measured, _weight),
	-1::DOUBLE,
	_weight::DOUBLE,
	_age::DOUBLE
FROM ranked
WHERE _rank <= $limit
ORDER BY _age, _rank
