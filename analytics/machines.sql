-- name: schemas
SELECT DISTINCT schema
FROM main.spaces
ORDER BY schema

-- name: json_rows(list, structure)
-- The objects of a JSON list as rows. The sources of the live tables' columns refer to the alias p.
-- example: structure = '[{"worker": "VARCHAR"}]'
-- example: list = '[]'
-- within: SELECT p.worker FROM {}
(SELECT unnest(from_json({list}, $structure), max_depth := 2)) p

-- name: doubtful(all_samples)
-- The samples that workers made shortly before they were held.
-- example: all_samples = {no_rows} UNION ALL BY NAME {rows_of_space}
SELECT samples.worker, samples.generator, space, campaign, round, split, digest, committed_at, held_at, reason
FROM temp.main.holds
JOIN ({all_samples}) samples
	ON samples.worker = holds.worker
	AND starts_with(samples.generator, holds.generator || '@')
	AND committed_at > clean_at
	AND committed_at <= held_at
