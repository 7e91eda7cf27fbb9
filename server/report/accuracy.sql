-- name: versions(versions, learned)
-- The model versions, oldest first, with the number of training samples that each was the first to be able to use, and
-- the latest round of those samples. The parameters are queries of api.JudgedBy.
-- example: versions = SELECT model_version, first_post FROM main.campaign_models
-- example: learned = SELECT *, '1' AS learned_by FROM s.samples
SELECT versions.model_version, count(learned.round) AS samples, max(learned.round) AS round
FROM ({versions}) versions
LEFT JOIN ({learned}) learned ON learned_by = versions.model_version
GROUP BY versions.model_version, versions.first_post
ORDER BY versions.first_post, versions.model_version

-- name: slice_accuracy(slice, condition)
-- Each version's counts in the slice with some index: a part of the query accuracy.
-- within: WITH judged AS (FROM s.judged), fingerprints AS (SELECT '1' AS model_version, '' AS _examples) {}
-- example: condition = _source = 'target'
SELECT
	$slice AS slice,
	model_version,
	_examples,
	count(*) AS rows,
	count(DISTINCT "group") AS groups,
	count(*) FILTER (NOT failed) AS correct
FROM judged
JOIN fingerprints USING (model_version)
WHERE {condition}
GROUP BY model_version, _examples

-- name: accuracy(judged, slice_accuracy)
-- The counts of several slices. _examples is a fingerprint of the examples that a version was evaluated on.
-- example: judged = FROM s.judged
WITH judged AS (
	{judged}
), fingerprints AS (
	SELECT model_version, hex(bit_xor(DISTINCT hash(split_part(eval_set, '@', 1), _task, example, sample))) AS _examples
	FROM judged
	GROUP BY model_version
)
{slice_accuracy}
