-- name: samples(schema, campaign, slice, split, round, levels, afterCursor, limit)
-- One page of a campaign's samples in a slice, newest first. An empty split, or round 0, selects all.
-- No two samples of a campaign share the columns by which they are ordered.
-- example: slice = weather IN ('fog')
-- example: levels = weather::VARCHAR, size__level::VARCHAR
WITH selected AS NOT MATERIALIZED (
	FROM "$schema".samples
	WHERE campaign = $campaign
		AND {slice}
		AND ($split = '' OR split = $split)
		AND ($round <= 0 OR round = $round)
)
SELECT
	epoch_us(committed_at) AS micros,
	round,
	split = 'train' AS is_training,
	component,
	"index",
	attempt,
	digest,
	worker,
	[{levels}] AS levels,
	(SELECT count(*) FROM selected) AS matching
FROM selected
WHERE {afterCursor}
ORDER BY micros DESC, round DESC, is_training DESC, component DESC, "index" DESC
LIMIT $limit

-- name: afterCursor(micros, round, is_training, component, index)
-- The condition that a sample follows another in the order of the list.
-- within: FROM s.samples WHERE {}
(epoch_us(committed_at), round, split = 'train', component, "index")
	< ($micros::BIGINT, $round, $is_training, $component, $index::UBIGINT)
