-- name: subjects(lines)
-- example: lines = ['m']
SELECT line, coalesce(min(experiment), line) AS subject
FROM (SELECT unnest($lines) AS line)
LEFT JOIN main.experiment_runs ON campaign = line
GROUP BY line

-- name: named_samples(schema, positions, datasets, names, versions, prefix_positions, prefixes)
-- The best sample for each position: that of its first candidate, or the one whose digest has a hexadecimal prefix.
-- example: positions = [0]
-- example: datasets = ['d']
-- example: names = ['a.png']
-- example: versions = [0]
-- example: prefix_positions = [0]
-- example: prefixes = ['0']
WITH candidates AS (
	SELECT *, row_number() OVER () AS _rank
	FROM (SELECT unnest($positions) AS _at, unnest($datasets) AS _in, unnest($names) AS _name, unnest($versions) AS _version)
), prefixes AS (
	SELECT unnest($prefix_positions) AS _at, ('0x' || unnest($prefixes))::UBIGINT AS _prefix
)
SELECT DISTINCT ON (_at) _at AS position, digest
FROM (
	SELECT _at, _rank, round, digest
	FROM "$schema".samples
	JOIN candidates ON campaign = _in AND example = _name
	WHERE _version IN (0, round)
	UNION ALL
	SELECT _at, 0, round, digest
	FROM "$schema".samples
	JOIN prefixes ON _digest = _prefix
)
WHERE _at >= 0
ORDER BY _at, _rank, round DESC

-- name: namesakes(schema, digest)
-- The outcomes without a sample whose names may mean an imported one. The limit bounds the condition that they give.
-- example: digest = 'sha256:0123456789abcdef'
WITH names AS (
	SELECT unnest([example, concat_ws('@', example, campaign, round)]) AS _name
	FROM "$schema".samples
	WHERE _digest = ('0x' || $digest[8:23])::UBIGINT AND digest = $digest AND example IS NOT NULL
), named AS (
	SELECT model_line, eval_set, example, max(posted_at) AS _latest
	FROM "$schema".outcomes
	WHERE sample IS NULL AND EXISTS (FROM names)
	GROUP BY ALL
)
SELECT model_line, eval_set, example AS name
FROM named
WHERE example IN (FROM names)
	OR regexp_replace(example, '[.][^./]*$', '') IN (FROM names)
	OR contains(example, '_hone-random-' || $digest[8:23])
ORDER BY _latest DESC
LIMIT 200

-- name: on_sample(digest)
-- within: FROM s.outcomes WHERE {}
sample = $digest

-- name: on_name(line, eval_set, example)
-- within: FROM s.outcomes WHERE {}
(example = $example AND model_line = $line AND coalesce(eval_set, '') = $eval_set AND sample IS NULL)
