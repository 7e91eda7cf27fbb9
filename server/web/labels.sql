-- name: imported_samples(schema, dataset, examples, stems)
-- The digest of each example in the latest version of a dataset that has it, under its name or its name's stem.
-- example: examples = ['a.png']
-- example: stems = ['a']
SELECT DISTINCT ON (name) name, digest
FROM (SELECT unnest($examples) AS name, unnest($stems) AS stem)
JOIN (SELECT example, round, digest FROM "$schema".samples WHERE campaign = $dataset) ON example IN (name, stem)
ORDER BY name, round DESC, example DESC

-- name: queued_samples(schema, dataset, copies, examples)
-- The digest of each queued example in its version of a dataset or, once that has expired, in a dataset with a copy.
-- example: copies = ['photographs.answers']
-- example: examples = ['a@photographs@1']
WITH named AS (
	SELECT if(campaign = $dataset, concat_ws('@', example, campaign, round), example) AS name, campaign, round, digest
	FROM "$schema".samples
	WHERE campaign = $dataset OR list_contains($copies, campaign)
)
SELECT DISTINCT ON (name) name, digest
FROM named
WHERE list_contains($examples, name)
ORDER BY name, campaign = $dataset DESC, round DESC
