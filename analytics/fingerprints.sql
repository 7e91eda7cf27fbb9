-- name: fingerprinted(block_bits, schema, campaign, after, through)
-- The samples that a loop.FingerprintQuery selects, with or without a fingerprint. _order ascends in the query's order,
-- and a block is a range of it.
-- example: block_bits = 19
SELECT
	*,
	(round::HUGEINT << 96)
		+ ((CASE split WHEN 'evaluation' THEN 0 WHEN 'probe' THEN 1 ELSE 2 END)::HUGEINT << 88)
		+ (attempt::HUGEINT << 64)
		+ (component::HUGEINT << 32)
		+ "index"::HUGEINT AS _order,
	_order >> $block_bits AS _block
FROM "$schema".samples
WHERE campaign = $campaign AND _sequence > $after AND _sequence <= $through

-- name: fingerprint_blocks(fingerprinted)
SELECT
	min(round) AS first_round,
	max(round) AS last_round,
	min("index") AS first_index,
	max("index") AS last_index,
	_block::VARCHAR AS number,
	count(*) AS samples
FROM ({fingerprinted})
GROUP BY _block
ORDER BY _block

-- name: fingerprint_page(fingerprinted, page)
-- fingerprintPage.add reads these columns from Arrow, by position.
-- example: page = _block BETWEEN 0 AND 1
SELECT round::BIGINT, split, attempt::BIGINT, component::BIGINT, "index"::BIGINT, _digest, _reference, _row
FROM ({fingerprinted})
WHERE {page}
ORDER BY _order

-- name: samples_by_name(kept_samples)
-- The first five arguments are parallel lists.
{kept_samples}
SEMI JOIN (
	SELECT
		unnest(?::BIGINT[]) AS round,
		unnest(?::VARCHAR[]) AS split,
		unnest(?::BIGINT[]) AS component,
		unnest(?::UBIGINT[]) AS "index",
		unnest(?::BIGINT[]) AS attempt
) USING (round, split, component, "index", attempt)
WHERE campaign = ? AND round BETWEEN ? AND ?
