-- name: assets(condition)
-- The user's condition has lines of its own, because it may end in a comment.
-- example: condition = kind = 'model'
SELECT * EXCLUDE (_fingerprint), to_base64(_fingerprint) AS fingerprint
FROM main.assets
WHERE (
{condition}
)
ORDER BY name
