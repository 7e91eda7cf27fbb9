-- name: pair_counts(pair, row_level, column_level)
-- The samples by the levels of the factor pair with some index: a part of the query coverage.
-- within: WITH training AS (FROM s.samples) {}
-- example: row_level = weather::VARCHAR
-- example: column_level = size__level::VARCHAR
SELECT $pair AS pair, {row_level} AS row_level, {column_level} AS column_level, count(*) AS samples
FROM training
GROUP BY ALL

-- name: coverage(schema, campaign, pair_counts)
-- The counts of a campaign's training samples for several pairs.
WITH training AS (
	FROM "$schema".samples WHERE campaign = $campaign AND split = 'train'
)
{pair_counts}
