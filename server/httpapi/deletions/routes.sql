-- name: awaitView
-- Reads nothing. Like every query, it waits until the view has reached the requested sequence.
SELECT 1

-- name: campaignSize(schema, campaign)
-- The number and size of a campaign's committed samples.
SELECT count(*) AS samples, sum(_length) AS bytes
FROM "$schema".samples
WHERE campaign = $campaign
