-- name: matching_assets(levels, condition)
-- The assets that a factor's query selects, with their level of each factor that they must match.
-- The user's condition has lines of its own, because it may end in a comment.
-- example: levels = attributes['material']::VARCHAR
-- example: condition = kind = 'model'
SELECT name, digest, bytes, kind, file, files, attributes, [{levels}]::VARCHAR[] AS levels
FROM (SELECT * FROM main.assets WHERE NOT withdrawn) assets
WHERE (
{condition}
)
