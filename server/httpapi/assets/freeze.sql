-- name: licenses(space, version, owner)
-- The licences of a space version's assets that are not withdrawn, each with one asset's name and the number of assets.
-- If several owners have described an asset, the description of the space's owner counts, and then the public one.
SELECT license, min(name) AS name, count(DISTINCT name) AS assets
FROM (
	SELECT name, license
	FROM main.space_assets
	JOIN main.asset_versions USING (name, digest)
	WHERE space = $space
		AND version = $version
		AND digest NOT IN (SELECT digest FROM main.asset_withdrawals)
	QUALIFY rank() OVER (
		PARTITION BY name, digest
		ORDER BY CASE WHEN visibility IS DISTINCT FROM 'private' THEN 1 WHEN owner = $owner THEN 0 ELSE 2 END
	) = 1
)
GROUP BY license
ORDER BY license
