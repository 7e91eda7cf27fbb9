-- name: generator_versions
-- The versions of which a campaign has samples, in the order of their first commits.
SELECT generator
FROM _tallies
WHERE campaign = ? AND kind = 'samples' AND generator IS NOT NULL
GROUP BY generator
HAVING sum(n) > 0
ORDER BY min(_sequence), generator

-- name: samples_of_generator(kept_samples)
-- The samples of a version in some campaigns, up to a sequence, before the last possible attempt.
-- example: kept_samples = FROM s.samples
{kept_samples}
WHERE generator = ? AND campaign IN (SELECT unnest(?::VARCHAR[])) AND _sequence <= ?::UBIGINT AND attempt < ?
LIMIT ?

-- name: is_not_faulty(schema, campaign, generator, in_slice)
-- example: in_slice = enum_code(weather) IN (0)
-- within: FROM s.outcomes WHERE {}
({in_slice} AND outcomes.sample IN (
	SELECT digest FROM "$schema".samples WHERE campaign = $campaign AND generator = $generator
)) IS NOT TRUE

-- name: release_columns(codes)
-- example: codes = enum_code(weather)
-- within: SELECT {} FROM s.outcomes
outcomes.sample AS _sample, [{codes}]::INTEGER[] AS _codes

-- name: release_outcomes(outcomes, schema, campaigns, generator, previous, probe, limit)
-- The outcomes on the samples of two versions, summed by group. Probes are left out, because no weight makes them
-- comparable. The limit takes a random subset.
-- example: outcomes = SELECT '' AS _sample, [0] AS _codes, '' AS _name, 0 AS _age, 0 AS _drawn, 1 AS _weight, 0 AS _severity
-- example: campaigns = 'night'
-- example: probe = 1
SELECT
	_codes AS enum_codes,
	generator = $generator AS is_new,
	_age::INTEGER AS age,
	count(*)::DOUBLE AS rows,
	sum(_weight)::DOUBLE / 1e6 AS weight,
	sum(_weight::HUGEINT * _severity)::DOUBLE / 1e12 AS failed
FROM ({outcomes})
JOIN (
	SELECT DISTINCT digest, generator
	FROM "$schema".samples
	WHERE campaign IN ({campaigns}) AND generator IN ($generator, $previous)
) ON digest = _sample
WHERE _drawn <> {probe}::INTEGER
GROUP BY coalesce(_name, _sample), _codes, generator, _age
ORDER BY hash(coalesce(_name, _sample)), _codes, generator, _age
LIMIT $limit
