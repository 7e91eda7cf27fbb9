-- name: throughput(schema, generator, condition, limit)
-- The number and mean generation time of a generator's latest samples, and the rejections in the same period.
-- example: condition = {hasSettings}
WITH latest AS (
	SELECT millis, committed_at
	FROM "$schema".samples
	WHERE starts_with(generator, $generator || '@') AND {condition} AND millis IS NOT NULL
	ORDER BY committed_at DESC
	LIMIT $limit
)
SELECT
	count(*) AS samples,
	(
		SELECT coalesce(avg(millis), 0)
		FROM (
			SELECT millis
			FROM "$schema".samples
			WHERE starts_with(generator, $generator || '@') AND {condition} AND millis > 0 -- reused samples took no time
			ORDER BY committed_at DESC
			LIMIT $limit
		)
	) AS millis,
	(
		SELECT count(*)
		FROM "$schema".verdicts
		WHERE starts_with(generator, $generator || '@')
			AND {condition}
			AND judged_at >= (SELECT min(committed_at) FROM latest)
	) AS rejected
FROM latest

-- name: hasSettings(count, settings)
-- The condition that a row's campaign has exactly the given generator settings.
-- within: FROM s.samples WHERE {}
-- example: settings = settings['fidelity'] = 'final'
campaign IN (
	SELECT campaign
	FROM main.rounds
	WHERE len(settings_for) = 0 AND cardinality(settings) = $count AND {settings}
)

-- name: sample_size(schema, campaign)
-- The mean size of a campaign's samples, in bytes.
SELECT coalesce(avg(length), 0) AS bytes
FROM "$schema".samples
WHERE campaign = $campaign
