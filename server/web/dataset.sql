-- name: on_set(set)
-- The condition that an outcome is on one version of an evaluation set. The time lets DuckDB skip older rows.
-- within: FROM s.outcomes WHERE {}
eval_set = $set AND posted_at >= (SELECT min(first_post) FROM main.evaluated_on WHERE eval_set = $set)

-- name: in_imported_versions(dataset, first, version)
-- The condition for the samples that some imported versions added. Each is stored like a round of a campaign that has
-- the dataset's name.
-- example: first = 1
-- within: FROM s.samples WHERE {}
campaign = $dataset AND round BETWEEN $first AND $version

-- name: has_digest_start(starts)
-- The condition for the samples whose digest begins with one of some hexadecimal texts.
-- example: starts = ['9f86d081']
-- within: FROM s.samples WHERE {}
list_bool_or([starts_with(digest, 'sha256:' || start) FOR start IN $starts])

-- name: published_until(campaign, split, sequence, version)
-- The condition that a sample was committed before a version of its campaign's own dataset was published.
-- within: FROM s.samples WHERE {}
campaign = $campaign AND split = $split AND _sequence <= $sequence AND round <= $version

-- name: from_round(published_until, round)
-- within: FROM s.samples WHERE {}
{published_until} AND round >= $round

-- name: count_published(schema, published_until)
SELECT count(*) FROM "$schema".samples WHERE {published_until}

-- name: extent_of_version(schema, dataset, version, published_until)
-- The first round of a version of a campaign's training set, and the number of samples in its rounds.
SELECT coalesce(min(round), $version) AS first_round, count(*) AS samples
FROM "$schema".samples
WHERE {published_until}
	AND round >= (SELECT min(round) FROM main.contents WHERE dataset = $dataset AND version = $version)

-- name: stored_digests(schema, prefixes)
-- The digests that begin with one of some 64-bit prefixes. The 0 keeps IN (...) valid without any.
-- example: prefixes = 1, 2
SELECT DISTINCT digest
FROM "$schema".samples
WHERE _digest IN (0, {prefixes})
