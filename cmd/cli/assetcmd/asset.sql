-- name: assets(condition)
-- The versions of assets that match a condition. The line break after it ends a trailing comment.
-- example: condition = NOT withdrawn AND ({isNamed})
SELECT name, digest
FROM (
	SELECT *, digest IN (SELECT digest FROM main.asset_withdrawals) AS withdrawn
	FROM main.asset_versions
) assets
WHERE (
	{condition}
)
ORDER BY digest

-- name: isNamed(names)
-- The condition that a list has an asset's name or digest.
-- within: FROM main.asset_versions WHERE {}
-- example: names = ['mug']
name IN $names OR digest IN $names
