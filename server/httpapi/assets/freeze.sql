-- name: licenses(space, version, owner)
-- The licences of a space version's assets that are not withdrawn, each with one asset's name and the number of assets.
SELECT license, min(name) AS name, count(DISTINCT name) AS assets
FROM main.space_assets
JOIN main._asset_licences($owner) USING (name, digest)
WHERE space = $space
	AND version = $version
	AND digest NOT IN (SELECT digest FROM main.asset_withdrawals)
GROUP BY license
ORDER BY license
