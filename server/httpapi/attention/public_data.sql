-- name: assets_without_visibility
-- The first of these assets, each with the number of all.
SELECT name, count(*) OVER () AS total
FROM main.assets
WHERE visibility IS NULL AND NOT withdrawn
ORDER BY name
LIMIT 3
