-- name: imported_sample(schema, dataset, example, stem)
-- The digest of an example in the latest version of a dataset that has it, under its name or its name's stem.
SELECT digest
FROM "$schema".samples
WHERE campaign = $dataset AND example IN ($example, $stem)
ORDER BY round DESC, example DESC
LIMIT 1

-- name: queued_sample(schema, dataset, version, example, answers, queued_name)
-- The digest of an example in one version of a dataset or, once that has expired, in the latest version of its answers.
-- example: version = 1
SELECT digest
FROM "$schema".samples
WHERE (campaign = $dataset AND round = $version AND example = $example)
	OR (campaign = $answers AND example = $queued_name)
ORDER BY campaign = $dataset DESC, round DESC
LIMIT 1
