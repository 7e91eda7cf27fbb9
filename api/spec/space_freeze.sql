-- name: matching_assets(levels, condition, owner)
-- The assets that a factor's query selects, with their level of each factor that they must match.
-- An owner's private asset takes the place of a public one with the same name.
-- The user's condition has lines of its own, because it may end in a comment.
-- example: levels = attributes['material']::VARCHAR
-- example: condition = kind = 'model'
SELECT
	name, digest, bytes, kind, file, files, attributes,
	visibility IS NOT DISTINCT FROM 'private' AS is_private,
	[{levels}]::VARCHAR[] AS levels
FROM (
	SELECT *
	FROM main.assets
	WHERE NOT withdrawn AND (visibility IS DISTINCT FROM 'private' OR owner = $owner)
	QUALIFY row_number() OVER (PARTITION BY name ORDER BY visibility IS DISTINCT FROM 'private') = 1
) assets
WHERE (
{condition}
)
