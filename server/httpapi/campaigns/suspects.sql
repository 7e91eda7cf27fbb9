-- name: failures(schema, outcomes, version, slice, object, place, limit)
-- Failures of a model version in a slice, one per group, the highest loss first. total counts the groups that failed.
-- example: outcomes = FROM s.judged
-- example: slice = weather IN ('fog')
-- example: object = coalesce(object, '')
-- example: place = concat('r', s.round)
--
-- The worst failure of each group.
WITH worst AS (
	SELECT
		coalesce(eval_set, '') AS eval_set,
		example,
		{object} AS object,
		"group",
		coalesce(sample, '') AS sample,
		coalesce(uri, '') AS uri,
		loss,
		made AS maker
	FROM ({outcomes})
	WHERE model_version = $version AND failed AND {slice}
	QUALIFY row_number() OVER (
		PARTITION BY "group"
		ORDER BY loss DESC NULLS LAST, eval_set, example, object, sample, uri
	) = 1
),
listed AS (
	SELECT *, count(*) OVER () AS total
	FROM worst
	ORDER BY loss DESC NULLS LAST, hash("group"), "group"
	LIMIT $limit
),
-- The name of each failure's sample, if Hone generated it. Of samples with equal digests, the one that the outcome
-- names comes first.
names AS (
	SELECT
		f.sample,
		f.maker,
		f.example,
		first(
			format('{}/r{}-{}{}-i{}-a{}', s.campaign, s.round, left(s.split, 1), s.component, s."index", s.attempt)
			ORDER BY s.campaign <> f.maker, {place} <> f.example, s.campaign, s.round, s.component, s."index"
		) AS made
	FROM "$schema".samples s
	JOIN (SELECT DISTINCT sample, maker, example FROM listed) f ON f.sample = s.digest
	GROUP BY f.sample, f.maker, f.example
)
SELECT eval_set, example, object, sample, uri, loss, made, total
FROM listed
LEFT JOIN names USING (sample, maker, example)
ORDER BY loss DESC NULLS LAST, hash("group"), "group"
