-- name: on_set(set)
-- The condition that an outcome is on one version of an evaluation set.
-- within: FROM s.outcomes WHERE {}
eval_set = $set

-- name: in_imported_version(dataset, version)
-- The condition for the samples of an imported version, which is stored like a round of a campaign that has the
-- dataset's name.
-- within: FROM s.samples WHERE {}
campaign = $dataset AND round = $version

-- name: in_campaign_version(dataset, version, campaign, split, sequence)
-- The condition for a version of a campaign's own training or evaluation set: the samples of its rounds that were
-- committed before it was published.
-- within: FROM s.samples WHERE {}
campaign = $campaign AND split = $split AND _sequence <= $sequence
AND round IN (SELECT round FROM main.contents WHERE dataset = $dataset AND version = $version)

-- name: stored_digests(schema, prefixes)
-- The digests that begin with one of some 64-bit prefixes. The 0 keeps IN (...) valid without any.
-- example: prefixes = 1, 2
SELECT DISTINCT digest
FROM "$schema".samples
WHERE _digest IN (0, {prefixes})
