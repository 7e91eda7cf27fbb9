-- example: condition = "group" = 'subject-17'
-- example: is_outcome = example = 'a17'

-- name: bindsTo(columns, condition)
-- No rows, but an error unless a condition is valid for a table that has only some columns.
-- example: columns = '' AS example
-- example: condition = example = 'a17'
SELECT true AS binds
FROM (SELECT {columns} LIMIT 0)
WHERE (
	{condition}
)

-- name: notMatching(condition)
-- The condition that another one is false or NULL.
-- within: FROM s.outcomes WHERE {}
-- example: condition = correct
(
	{condition}
) IS NOT true

-- name: either(first, second)
-- The condition that one of two conditions holds.
-- within: FROM s.outcomes WHERE {}
-- example: first = correct
-- example: second = NOT correct
(
	{first}
) OR (
	{second}
)

-- name: matchesPostedGroup(schema, condition)
-- The condition that an observation matches, with its stored group or with the posted one. An observation that was
-- derived from an outcome has the group SCOPE/GROUP, and is a single example at an instant. The posted group counts
-- only if the condition selects by it: otherwise "group" <> 'field/a' would select the row that it is meant to keep.
-- within: FROM s.observations WHERE {}
(
	{condition}
) OR (_reference << 32) + _row IN (
	WITH _derived AS (
		FROM "$schema"._observations
		WHERE contains("group", '/') AND example IS NOT NULL AND _from = _until AND _count = 1 AND _weight = 1
	)
	SELECT (_reference << 32) + _row
	FROM (SELECT * REPLACE (regexp_replace("group", '^[^/]*/', '') AS "group") FROM _derived) observations
	WHERE (
		{condition}
	)
	EXCEPT
	SELECT (_reference << 32) + _row
	FROM (SELECT * REPLACE ('' AS "group") FROM _derived) observations
	WHERE (
		{condition}
	)
)

-- name: observedFrom(schema, is_outcome)
-- The condition that an observation was derived from one of some outcomes.
-- within: FROM s.observations WHERE {}
[example, "group"] IN (
	SELECT [example, concat(
		nullif(concat(eval_set, ' ' || _captured_at::DATE, ' ' || replace(_captured_by, '/', ' ')), '') || '/',
		coalesce("group", example)
	)]
	FROM (FROM "$schema".outcomes UNION ALL FROM "$schema".corrections) outcomes
	WHERE (
		{is_outcome}
	)
)

-- name: observedInImport(schema, is_sample)
-- The condition that an observation was derived from an outcome on one of some imported samples, which may be gone.
-- within: FROM s.observations WHERE {}
-- example: is_sample = digest = ''
contains("group", '/') AND regexp_extract("group", '^[^/ ]*') || '/' || example IN (
	SELECT unnest([campaign, campaign || '@' || round]) || '/' || example
	FROM "$schema".samples
	WHERE example IS NOT NULL AND ({is_sample})
)

-- name: isSubjectOutcome(schema, condition)
-- The condition that an outcome matches, or was posted without a group for the same example of the same set.
-- within: FROM s.outcomes WHERE {}
(
	{condition}
) OR coalesce("group", example) = example AND concat_ws('/', eval_set, _captured_at, _captured_by, example) IN (
	SELECT unnest([concat_ws('/', eval_set, _captured_at, _captured_by, example), concat_ws('/', eval_set, example)])
	FROM (FROM "$schema".outcomes UNION ALL FROM "$schema".corrections) outcomes
	WHERE (
		{condition}
	)
)

-- name: isSampleOf(schema, is_outcome)
-- The condition that one of some outcomes names a sample.
-- within: FROM s.samples WHERE {}
digest IN (
	SELECT sample
	FROM "$schema".outcomes
	WHERE (
		{is_outcome}
	)
)

-- name: isSubjectScore(schema, condition, is_outcome)
-- The condition that a score's example matches, or that one of some outcomes names its sample. As in an outcome, the
-- group defaults to the example.
-- within: FROM s.scores WHERE {}
example IN (
	SELECT example
	FROM (SELECT DISTINCT example, example AS "group" FROM "$schema".scores)
	WHERE (
		{condition}
	)
) OR sample IN (
	SELECT sample
	FROM "$schema".outcomes
	WHERE (
		{is_outcome}
	)
)

-- name: isSubjectExample(schema, space, condition, is_outcome, is_observation)
-- The condition that the example of a label request matches, or is that of one of some outcomes or observations. A
-- queued request names it EXAMPLE@DATASET@VERSION.
-- within: FROM temp.main.label_requests WHERE {}
-- example: is_observation = example = 'a17'
example IN (
	SELECT _requested
	FROM (
		SELECT _requested, example, example AS "group"
		FROM (
			SELECT example AS _requested, unnest([
				example,
				if(version IS NULL, example, regexp_replace(example, '@[^@]*@[0-9]+$', ''))
			]) AS example
			FROM temp.main.label_requests
			WHERE space = $space
		)
	)
	WHERE (
		{condition}
	)
	UNION ALL
	SELECT example
	FROM "$schema".outcomes
	WHERE (
		{is_outcome}
	)
	UNION ALL
	SELECT example
	FROM "$schema".observations
	WHERE (
		{is_observation}
	)
)
