-- name: imported_sample(schema, dataset, example, stem)
-- The digest of an example in the latest version of a dataset that has it, under its name or its name's stem.
SELECT digest
FROM "$schema".samples
WHERE campaign = $dataset AND example IN ($example, $stem)
ORDER BY round DESC, example DESC
LIMIT 1
