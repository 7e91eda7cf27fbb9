-- name: resolved_samples(factor_columns, samples, preference)
-- Adds to some samples the source that their scenarios were drawn from, and sorts them by preference and then by name.
-- resolver.scan reads these columns by position, because they depend on the space.
-- example: factor_columns = , enum_code(samples.weather)::BIGINT
-- example: samples = {samples_with_digests}
-- example: preference = {prefer_set}
SELECT
	digest,
	split,
	campaign,
	round,
	component,
	"index",
	coalesce(_content, ''),
	coalesce(importance_weight, 0),
	coalesce(example, ''),
	coalesce(origin, 'synthetic'),
	coalesce(components.source, CASE WHEN example IS NOT NULL AND split = 'evaluation' THEN 'target' END, ''),
	coalesce(components.block, 1)
	{factor_columns}
FROM ({samples}) samples
LEFT JOIN main.components USING (campaign, round, split, component)
ORDER BY {preference} campaign, round, split, component, "index"

-- name: prefer_set
-- An ORDER BY prefix that puts the samples of an evaluation set first. The set may be a campaign's evaluation samples
-- or its training samples. preferSetArgs returns the arguments.
-- within: FROM s.samples ORDER BY {} round
campaign = ? DESC, split = 'train' AND (campaign = ? AND example IS NULL OR ?) DESC,

-- name: samples_with_digests(schema, condition)
-- The arguments are those of the condition, the digests' prefixes as one string, and the digests.
-- example: condition = round = ?
WITH candidates AS NOT MATERIALIZED (
	SELECT * FROM "$schema".samples WHERE {condition}
), hits AS MATERIALIZED (
	-- This step reads only integers. Its condition on _prefix makes DuckDB push a Bloom filter into the scan.
	SELECT _sequence, _digest
	FROM candidates
	JOIN (
		FROM (SELECT DISTINCT unnest(string_split(?, ', ')::UBIGINT[]) AS _prefix)
		WHERE _prefix IS NOT NULL
	) ON _digest = _prefix
), found AS MATERIALIZED (
	-- The other columns are read only in the row groups between the first and the last sequence that has a hit.
	FROM candidates SEMI JOIN hits USING (_sequence, _digest)
)
FROM found
WHERE digest IN (SELECT unnest(?::VARCHAR[]))

-- name: samples_at_places(schema, place)
-- The arguments are parallel lists of digests and places, and the range of their rounds.
-- example: place = concat('r', samples.round)
SELECT samples.*
FROM (SELECT DISTINCT unnest(?::VARCHAR[]) AS digest, unnest(?::VARCHAR[]) AS place) wanted
JOIN "$schema".samples ON samples.digest = wanted.digest AND {place} = wanted.place
WHERE round BETWEEN ? AND ?

-- name: samples_of_examples(schema)
-- The samples of some imported versions that have one of the listed names.
SELECT *
FROM "$schema".samples
JOIN (SELECT DISTINCT unnest(?::VARCHAR[]) AS example) USING (example)
WHERE campaign = ? AND round BETWEEN ? AND ?
