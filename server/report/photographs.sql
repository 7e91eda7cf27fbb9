-- name: real_datasets(schema, campaign)
-- The imported dataset versions of real examples in a space: those on which the campaign's models were tested, and then
-- the latest of each dataset, the newest first. The folders of photographs that steer other campaigns are left out.
WITH imported AS (
	SELECT
		*,
		version = max(version) OVER (PARTITION BY dataset) AS is_latest,
		dataset || '@' || version IN (SELECT eval_set FROM main.campaign_models WHERE campaign = $campaign) AS is_tested
	FROM main.datasets
	WHERE origin = 'real' AND NOT regexp_full_match(dataset, 'like-.*-[0-9a-f]+')
)
SELECT dataset, version
FROM imported
WHERE (is_tested OR is_latest) AND (dataset, version) IN (SELECT (campaign, round) FROM "$schema".samples)
ORDER BY is_tested DESC, published_at DESC, dataset
