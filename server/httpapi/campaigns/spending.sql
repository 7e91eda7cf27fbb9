-- name: tallies(campaign)
-- A campaign's accepted and rejected attempts, and the generation time of the accepted ones, by component and
-- generator. Evaluation samples are counted under round 0.
SELECT
	if(split = 'train', round, 0) AS round,
	component,
	generator,
	sum(n) FILTER (kind = 'samples') AS accepted,
	sum(n) FILTER (kind <> 'samples') AS rejected,
	sum(micros) FILTER (kind = 'samples') AS micros
FROM main._tallies
WHERE campaign = $campaign
GROUP BY ALL
HAVING sum(n) > 0
