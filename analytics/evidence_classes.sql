-- example: entry_outcomes = SELECT *, weather::VARCHAR AS _class, 0 AS _age, 0 AS _drawn, iou AS _value FROM s.outcomes

-- name: outcome_class(label, object, quota_level)
-- An outcome's class. A false detection has no label, and counts against the class in its object's name.
-- example: label = label
-- example: object = object
-- example: quota_level = weather
-- within: SELECT {} FROM s.outcomes
coalesce(
	"$label"::VARCHAR,
	nullif(regexp_extract("$object", '^(?:true|false):(.+):[0-9]+$', 1), ''),
	{quota_level}::VARCHAR
) AS _class

-- name: class_sums(term, entry_outcomes, probe, limit)
-- The newest model version's rows of the most frequent classes, and the sum of a term in micro-units.
-- example: term = _value
-- example: probe = 1
SELECT _class AS class, count(*) AS rows, sum(({term})::BIGINT)::DOUBLE AS total
FROM ({entry_outcomes})
WHERE _age = 0 AND _drawn <> $probe AND _class IS NOT NULL
GROUP BY _class
ORDER BY count(*) DESC, _class
LIMIT $limit
