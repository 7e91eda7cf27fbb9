-- prefixes lists the values of the column _digest, which DuckDB searches much faster than digest.
-- example: prefixes = 1, 2

-- name: has_prefix(prefixes)
-- For this join, DuckDB pushes a Bloom filter into the scan, and so reads no other column of most rows. It would read
-- them all for a plain list, or for a join on digest itself, which is why queries compare digest || ''.
-- within: FROM s.samples WHERE {}
_digest IN (FROM (SELECT unnest([{prefixes}]::UBIGINT[]) AS _prefix) WHERE _prefix IS NOT NULL)

-- name: committed_page(schema, page)
-- eachCommitted reads these columns from Arrow, by position.
-- example: page = round BETWEEN 1 AND 2
SELECT
	round::BIGINT,
	component::BIGINT,
	"index"::UBIGINT,
	attempt::BIGINT,
	digest,
	coalesce(importance_weight, 1) AS importance_weight, -- a manifest has a weight in every row
	pack,
	"offset",
	_length
FROM "$schema".samples
WHERE campaign = ? AND split = ? AND {page}
ORDER BY round, component, "index"

-- name: committed_blocks(selected_samples)
-- Counts the samples by block: a range of indices of one component. The first argument is a block's size.
SELECT round, component, ("index" // ?)::BIGINT AS number, count(*) AS samples
FROM ({selected_samples})
GROUP BY ALL
ORDER BY ALL

-- name: imported_page(schema)
-- The samples of some imported versions, from an index of the first onwards.
SELECT *
FROM "$schema".samples
WHERE campaign = ? AND round BETWEEN ? AND ? AND (round > ? OR "index" >= ?::UBIGINT)
ORDER BY round, "index"
LIMIT ?

-- name: addresses(schema, has_prefix)
-- The addresses of the listed digests, earliest first.
SELECT digest, campaign, split AS domain, round, component, "index", pack AS key, "offset", _length
FROM "$schema".samples
WHERE {has_prefix} AND digest || '' IN (SELECT unnest(?::VARCHAR[]))
ORDER BY _sequence, _row

-- name: address(schema, prefix, digest)
-- The same for one digest, without a join. The concatenation keeps DuckDB from scanning the column digest.
-- example: prefix = 1
SELECT digest, campaign, split AS domain, round, component, "index", pack AS key, "offset", _length
FROM "$schema".samples
WHERE _digest = {prefix}::UBIGINT AND digest || '' = $digest
ORDER BY _sequence, _row

-- name: kept_samples(gates, schema)
-- The columns of loop.KeptSample. Other queries append their own clauses.
-- example: gates = gates
SELECT
	digest,
	campaign,
	split AS domain,
	round,
	component,
	"index",
	attempt,
	_reference,
	_row,
	origin IS NOT NULL AS imported,
	coalesce(generator, '') AS generator,
	coalesce("$gates", '') AS gates,
	coalesce(worker, '') AS worker,
	coalesce(millis, 0) AS millis
FROM "$schema".samples

-- name: samples_by_digest(kept_samples, has_prefix)
{kept_samples}
WHERE {has_prefix} AND digest || '' IN (SELECT unnest(?::VARCHAR[]))
ORDER BY _sequence, _row

-- name: samples_passed_by(kept_samples, judge)
-- The samples that a gate machine judged in a period, before the last possible attempt.
-- example: judge = judge
{kept_samples}
WHERE "$judge" = ? AND epoch_us(committed_at) >= ? AND epoch_us(committed_at) < ? AND attempt < ?
LIMIT ?

-- name: samples_of_worker(kept_samples)
-- The samples of a unit that one worker has delivered.
{kept_samples}
WHERE worker = ? AND campaign = ? AND split = ? AND round = ? AND component = ? AND attempt = ?
	AND "index" >= ? AND "index" < ?
