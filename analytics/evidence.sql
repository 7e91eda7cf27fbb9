-- name: generation_stats(schema)
-- The generation statistics of each component in rounds $2 to $3 of campaign $1, of space $4.
-- millis is in microseconds.
SELECT
	split,
	round,
	component,
	sum(accepted)::BIGINT AS accepted,
	sum(rejected)::BIGINT AS rejected,
	sum(abandoned)::BIGINT AS abandoned,
	sum(micros)::BIGINT AS millis
FROM (
	SELECT
		split,
		round,
		component,
		if(kind = 'samples', n, 0) AS accepted,
		if(kind = 'samples', 0, n) AS rejected,
		0 AS abandoned,
		if(kind = 'samples', micros, 0) AS micros
	FROM _tallies
	WHERE campaign = $1 AND round BETWEEN $2 AND $3 AND space = $4

	UNION ALL

	-- An index is abandoned if it has only rejected attempts.
	SELECT split, round, component, 0, 0, count(DISTINCT "index"), 0
	FROM (FROM "$schema".verdicts WHERE campaign = $1 AND round BETWEEN $2 AND $3)
	ANTI JOIN (FROM "$schema".samples WHERE campaign = $1 AND round BETWEEN $2 AND $3)
		USING (split, round, component, "index")
	GROUP BY ALL
)
GROUP BY split, round, component
HAVING sum(accepted + rejected) > 0
