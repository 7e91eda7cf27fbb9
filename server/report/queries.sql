-- example: condition = true

-- name: budget(campaign, after_round, merge_base, base)
-- The allocation of the training samples of the rounds after after_round. In each round, the base comes first. If
-- merge_base is true, the components of the base count as one, which is named base.
SELECT
	round,
	if($merge_base AND sentence IS NULL, $base, slice) AS name,
	sum(quota) AS samples,
	sum(share) AS share,
	any_value(sentence) AS _sentence
FROM main.components
WHERE campaign = $campaign AND split = 'train' AND round > $after_round
GROUP BY round, name
ORDER BY round, _sentence IS NOT NULL, samples DESC, name

-- name: holds(schema, campaign, limit)
-- The holds on a campaign's workers between its first decision and its last attempt. See HeldWorker.
WITH attempts AS (
	SELECT worker, committed_at AS ended_at FROM "$schema".samples WHERE campaign = $campaign
	UNION ALL
	SELECT worker, judged_at FROM "$schema".verdicts WHERE campaign = $campaign
)
SELECT
	worker,
	held_at AS since,
	until,
	concat_ws(': ', author, nullif(reason, '')) AS why,
	(
		SELECT count(*)
		FROM doubtful
		WHERE campaign = $campaign AND worker = holds.worker AND held_at = holds.held_at
	) AS doubtful
FROM holds
WHERE worker IN (SELECT worker FROM attempts)
	AND held_at >= (SELECT min(decided_at) FROM main.rounds WHERE campaign = $campaign)
	AND held_at <= (SELECT max(ended_at) + INTERVAL 1 MINUTE FROM attempts)
ORDER BY held_at, worker
LIMIT $limit

-- name: attempts(schema, campaign, slice, condition)
-- The attempts in the slice with some index. The index -1 stands for the whole space, which is counted by worker.
-- The table samples has the attempts that passed, and the table verdicts those that were rejected.
SELECT
	$slice AS slice,
	if($slice < 0, worker::VARCHAR, '') AS name,
	count_if(has_passed) AS passed,
	count_if(NOT has_passed) AS rejected
FROM (
	SELECT worker, true AS has_passed FROM "$schema".samples WHERE campaign = $campaign AND {condition}
	UNION ALL
	SELECT worker, false FROM "$schema".verdicts WHERE campaign = $campaign AND {condition}
)
GROUP BY name

-- name: ranked_attempts(attempts)
FROM ({attempts})
ORDER BY greatest(passed, rejected) DESC, name

-- name: attempts_by_gate(schema, campaign, condition)
-- The rejections by each gate, with the latest reason. The row without a gate counts the samples that passed.
SELECT gate::VARCHAR AS gate, count(*) AS attempts, arg_max(reason, judged_at) AS reason
FROM "$schema".verdicts
WHERE campaign = $campaign AND {condition}
GROUP BY gate
UNION ALL
SELECT NULL, count(*), NULL
FROM "$schema".samples
WHERE campaign = $campaign AND {condition}
ORDER BY attempts DESC, gate

-- name: cost(schema, campaign)
-- The generation time of the committed samples by round, and then of the training samples by slice.
WITH committed AS (
	FROM "$schema".samples WHERE campaign = $campaign
)
SELECT
	false AS is_slice,
	round::VARCHAR AS name,
	count(*) AS samples,
	coalesce(sum(millis), 0) AS millis,
	sum(millis) FILTER (split = 'train') AS training_millis
FROM committed
GROUP BY round
UNION ALL
SELECT true, components.slice, count(*), coalesce(sum(millis), 0), 0
FROM committed
JOIN main.components USING (campaign, round, split, component)
WHERE split = 'train'
GROUP BY components.slice
ORDER BY is_slice, millis DESC, name
