-- name: changes(all_samples)
-- Workers may run several versions of a generator at once. A version takes over if the previous round lacked it, or if
-- it is the only one left.
-- example: all_samples = {no_rows}
WITH made AS (
	SELECT
		campaign,
		round,
		generator,
		min(committed_at) AS changed_at,
		arg_min(worker, committed_at) AS worker,
		dense_rank() OVER (PARTITION BY campaign ORDER BY round) AS position
	FROM ({all_samples})
	SEMI JOIN main.rounds USING (campaign, round)
	GROUP BY campaign, round, generator
), newest AS (
	FROM made
	QUALIFY lag(position) OVER (PARTITION BY campaign, generator ORDER BY round) IS DISTINCT FROM position - 1
		OR count(*) OVER (PARTITION BY campaign, round) = 1
)
FROM temp.main._decided_changes

UNION ALL BY NAME

SELECT
	changed_at,
	campaign,
	round,
	'generator' AS kind,
	lag(generator) OVER (PARTITION BY campaign ORDER BY round, changed_at, generator) AS "before",
	generator AS "after",
	worker AS author
FROM newest
QUALIFY "before" <> "after"
ORDER BY changed_at, campaign, kind
