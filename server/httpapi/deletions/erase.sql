-- example: condition = campaign = 'photos'

-- name: addresses(schema, table, condition)
-- Where the bytes of the matching samples or verdicts are stored.
-- example: table = verdicts
SELECT DISTINCT digest, pack AS key, "offset", _length
FROM "$schema"."$table"
WHERE {condition}
ORDER BY ALL

-- name: isMatchingAttempt(attempts, condition)
-- The condition that a row is one of the attempts that match a user's condition. The reference of its part and its
-- number there identify a row.
-- within: FROM s.verdicts WHERE {}
(_reference << 32) + _row IN (
	SELECT (_reference << 32) + _row
	FROM ({attempts}) samples
	WHERE (
		{condition}
	)
)

-- name: rejectingCampaigns(schema, condition)
-- The campaigns that have a matching verdict.
SELECT DISTINCT campaign
FROM "$schema".verdicts
WHERE (
	{condition}
)
ORDER BY campaign
