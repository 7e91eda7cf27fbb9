-- name: scores(schema, score, digest_prefix, digest)
-- The latest score that each model version gave a sample, for the 20 versions that scored it last.
-- _digest is the first eight bytes of the digest, and spares reading the digests of other rows.
-- example: score = score
SELECT model_line || '@' || model_version AS model, arg_max("$score", (_sequence, _row)) AS score
FROM "$schema".scores
WHERE _digest = $digest_prefix::UBIGINT AND sample = $digest
GROUP BY ALL
ORDER BY max(_sequence) DESC
LIMIT 20

-- name: answered_copies(schema, dataset, version, digest)
-- The samples that have the name which an imported example has in its dataset's label queue.
-- example: version = 1
SELECT DISTINCT digest
FROM "$schema".samples
WHERE example IN (
	SELECT example || '@' || campaign || '@' || round
	FROM "$schema".samples
	WHERE campaign = $dataset AND round = $version AND digest = $digest
)
