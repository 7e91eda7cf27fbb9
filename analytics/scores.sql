-- scanScores reads a digest, a score and then the factors' codes from Arrow, by position. codes has a leading comma.
-- example: codes = , coalesce(enum_code(weather)::INTEGER, -1) AS _0
-- example: score = score
-- example: value = (scores->>'sharp.variance')::DOUBLE

-- name: version_scores(schema)
-- The scores of one model version.
-- within: FROM {}
"$schema".scores
WHERE model_line = ? AND model_version = ?

-- name: training_samples(schema, campaign, last_round)
-- within: FROM {}
"$schema".samples
WHERE campaign = $campaign AND split = 'train' AND round <= $last_round

-- name: count_scored(version_scores)
SELECT count(DISTINCT _digest)
FROM {version_scores}

-- name: count_unmatched(training_samples, version_scores, schema)
-- The numbers of training samples without a score, and of scored samples that no longer exist.
WITH scored AS NOT MATERIALIZED (
	FROM {version_scores}
)
SELECT
	(SELECT count(*) FROM (FROM {training_samples}) ANTI JOIN scored USING (_digest)) AS unscored,
	(SELECT count(DISTINCT _digest) FROM scored ANTI JOIN "$schema".samples USING (_digest)) AS withdrawn

-- name: latest_scores(score, codes, version_scores, max_digest, training_samples, schema, limit)
WITH latest AS (
	-- The last score of each digest.
	SELECT _digest, "$score" AS _value {codes}
	FROM {version_scores} AND _digest <= $max_digest::UBIGINT
	QUALIFY row_number() OVER (PARTITION BY _digest ORDER BY _sequence DESC, _row DESC) = 1
), made AS (
	-- Each scenario from which the campaign made those bytes.
	SELECT DISTINCT _digest {codes}
	FROM {training_samples} AND _digest <= $max_digest::UBIGINT
)
SELECT _digest, _value, made.* EXCLUDE (_digest)
FROM made
JOIN latest USING (_digest)

UNION ALL

-- A score of another campaign's sample keeps its own scenario, provided that the sample still exists.
SELECT *
FROM latest
ANTI JOIN made USING (_digest)
SEMI JOIN "$schema".samples USING (_digest)

ORDER BY ALL
LIMIT $limit

-- name: count_gate_scores(value, training_samples)
SELECT count({value}) AS scored, count(*) - count({value}) AS unscored
FROM {training_samples}

-- name: gate_score_names(scores, training_samples)
-- The names of all scores that gates gave, for an error message.
-- example: scores = scores
SELECT coalesce(string_agg(DISTINCT name, ', ' ORDER BY name), 'none')
FROM (SELECT unnest(json_keys({scores})) AS name FROM {training_samples})

-- name: gate_scores(value, codes, training_samples, max_digest, limit)
SELECT _digest, {value} AS _value {codes}
FROM {training_samples} AND _value IS NOT NULL AND _digest <= $max_digest::UBIGINT
ORDER BY ALL
LIMIT $limit

-- name: count_posted_scores(version_scores)
SELECT
	count(*) AS rows,
	count(DISTINCT hash(_digest, example)) AS pairs,
	count(DISTINCT _digest) AS digests
FROM {version_scores}

-- name: count_rescored(version_scores, score)
-- The number of digests that have differing scores.
SELECT count(*)
FROM (
	SELECT _digest
	FROM {version_scores}
	GROUP BY _digest
	HAVING min("$score") < max("$score")
		-- Rows whose examples are distinct places (r1-c2-i3) belong to distinct samples with equal bytes.
		AND count(DISTINCT example) FILTER (regexp_full_match(example, 'r\d+-c\d+-i\d+')) < count(*)
)

-- name: insert_tilts
INSERT INTO tilts
SELECT
	-- campaign, round, models
	?, ?, ?::VARCHAR[],
	-- parallel lists of strata, factors and levels
	unnest(?::VARCHAR[]), unnest(?::VARCHAR[]), unnest(?::VARCHAR[]),
	-- the levels' shares before and after the tilt
	unnest(?::DOUBLE[]), unnest(?::DOUBLE[])

-- name: measured_examples(outcomes)
-- One row per model version and example, from a subsample of each version. The outcomes of an example are
-- its rollouts.
-- example: outcomes = SELECT example AS _example, 0 AS _age, 0 AS _drawn, 0 AS _spread, 1 AS _w, {measured_columns} FROM s.outcomes
WITH examples AS (
	SELECT
		* EXCLUDE (_value, _measured, _spread, _w, _drawn),
		avg(_measured) AS _mean,
		max(_w) AS _weight,
		if(count(*) > 1, stddev_pop(_measured), coalesce(max(_spread), -1)) AS _deviation
	FROM ({outcomes})
	WHERE abs(_measured) < 1e100
	GROUP BY ALL
), ranked AS (
	SELECT row_number() OVER (PARTITION BY _age ORDER BY md5(_example), examples) AS _rank, *
	FROM examples
)
SELECT
	_rank,
	_mean::DOUBLE,
	* EXCLUDE (_rank, _example, _age, _mean, _weight, _deviation),
	_deviation::DOUBLE,
	_weight::DOUBLE,
	_age::DOUBLE
FROM ranked
WHERE _rank <= 4096
ORDER BY _age, _rank
