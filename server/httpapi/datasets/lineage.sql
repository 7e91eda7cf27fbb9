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
