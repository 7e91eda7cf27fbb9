-- example: gates = gates

-- name: review_columns(gates)
-- The columns of a reviewRow that samples and verdicts have in common.
-- within: SELECT {} FROM s.samples
split AS domain,
round,
component,
"index",
attempt,
digest,
pack AS key,
"offset",
_length,
coalesce(scores::VARCHAR, '{}') AS scores_json,
_reference,
_row,
coalesce(generator, '') AS generator,
coalesce("$gates", '') AS gates

-- name: place_join(places)
-- Keeps only the rows at the listed places. Without the cast, DuckDB would convert the table's indices, and could not
-- skip the row groups of other indices.
-- example: places = (1, 'train', 0, 0)
-- within: FROM s.samples {}
SEMI JOIN (
	SELECT * REPLACE ("index"::UBIGINT AS "index")
	FROM (VALUES {places}) places(round, split, component, "index")
) USING (round, split, component, "index")

-- name: named_samples(review_columns, schema, place_join)
SELECT {review_columns}
FROM "$schema".samples
{place_join}
WHERE campaign = ?

-- name: flagged_samples(review_columns, schema, strata, rank_filter, gates, per_stratum, total)
-- The first samples of each stratum of campaign $1 whose score $2, a JSON string, is 1. If $3 is not empty, that gate
-- must have judged them. The lowest ranks of all strata come first.
-- example: strata = true, weather
-- example: rank_filter = AND round <= 2
SELECT {review_columns}
FROM "$schema".samples
JOIN (
	-- Only narrow columns are ranked.
	SELECT
		_reference,
		_row,
		row_number() OVER (PARTITION BY {strata} ORDER BY round, "index", split, component) AS _rank
	FROM "$schema".samples
	WHERE campaign = $1 {rank_filter}
		-- The text of scores is canonical, so a substring search finds a flag without parsing JSON.
		AND (contains(scores::VARCHAR, $2 || ':1,') OR suffix(scores::VARCHAR, $2 || ':1}'))
		AND ($3 = '' OR contains(',' || "$gates" || ',', ',' || $3 || ','))
	QUALIFY _rank <= $per_stratum
) USING (_reference, _row)
ORDER BY _rank, round, "index", split, component
LIMIT $total

-- name: kept_rejections(review_columns, schema, place_join)
-- A campaign's rejected attempts whose bytes were kept.
-- example: review_columns = digest
SELECT {review_columns}, gate AS rejected_by, reason
FROM "$schema".verdicts
{place_join}
WHERE campaign = ? AND pack IS NOT NULL

-- name: has_flags
-- Whether gates may have flagged any sample of a campaign.
SELECT coalesce(sum(flagged), 0) > 0
FROM _tallies
WHERE kind = 'samples' AND campaign = ?

-- name: campaigns_with_flags
SELECT campaign
FROM _tallies
WHERE kind = 'samples' AND flagged <> 0
GROUP BY ALL
HAVING sum(flagged) > 0
