-- name: stored_errors(schema, datasets, models, most)
-- The samples with detectors' errors: those of some models, and then the newest.
-- example: datasets = ['d']
-- example: models = ['m@1']
SELECT campaign AS dataset, example AS model, digest
FROM "$schema".samples
WHERE list_contains($datasets, campaign)
ORDER BY list_contains($models, example) DESC, _sequence DESC, example DESC
LIMIT $most

-- name: keyed_images(schema, dataset, keys)
-- The test images that have some keys. See testset.Key.
-- example: keys = ['0123456789abcdef']
SELECT DISTINCT ON (_key) sha256(example)[:16] AS _key, example AS name, digest
FROM "$schema".samples
WHERE campaign = $dataset AND list_contains($keys, _key)
