-- name: versions(versions, schema, campaign, line)
-- The model versions, oldest first, with the number of samples that each was trained on, and their latest round. Without
-- a record, those are the samples that existed at its first outcome, or at its seal if it has only late results.
-- example: versions = SELECT model_version, first_post FROM main.campaign_models
WITH recorded AS (
	SELECT
		model_version,
		sealed_at,
		CASE WHEN trained_rounds[$campaign] > 0 THEN coalesce(decided_at, 'infinity') END AS next_round_at
	FROM main.models
	LEFT JOIN (FROM main.rounds WHERE campaign = $campaign) ON round = trained_rounds[$campaign] + 1
	WHERE model_line = $line
), versions AS (
	SELECT model_version, least(first_post, sealed_at) AS began, coalesce(next_round_at, began) AS data_until
	FROM ({versions})
	LEFT JOIN recorded USING (model_version)
), totals AS (
	SELECT committed_at, sum(count(*)) OVER so_far AS samples, max(max(round)) OVER so_far AS round
	FROM "$schema".samples
	WHERE campaign = $campaign AND split = 'train'
	GROUP BY committed_at
	WINDOW so_far AS (ORDER BY committed_at)
)
SELECT model_version, samples::BIGINT AS samples, round
FROM versions
ASOF LEFT JOIN totals ON data_until >= committed_at
ORDER BY samples NULLS FIRST, began, model_version

-- name: accuracy(judged, slices)
-- Each version's counts in several slices. _examples is a fingerprint of the examples that it was evaluated on.
-- example: judged = FROM s.judged
-- example: slices = unnest([0, 1])
WITH judged AS (
	SELECT model_version, "group", origin, failed, {slices} AS _slice,
		hash(split_part(eval_set, '@', 1), _task, example, sample) AS _example
	FROM ({judged})
), counted AS (
	SELECT
		_slice AS slice,
		model_version,
		if(min(origin) = max(origin), min(origin)::VARCHAR, 'mixed') AS origin,
		count(*) AS rows,
		count(DISTINCT "group") AS groups,
		count(*) FILTER (NOT failed) AS correct
	FROM judged
	GROUP BY ALL
), fingerprints AS (
	SELECT model_version, hex(bit_xor(DISTINCT _example)) AS _examples
	FROM judged
	GROUP BY model_version
)
FROM counted
JOIN fingerprints USING (model_version)
