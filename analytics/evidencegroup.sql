-- name: group_name_range(entry_outcomes)
SELECT coalesce(min(_name), '') AS first, coalesce(max(_name), '') AS last
FROM ({entry_outcomes})

-- name: repeated_groups(entry_outcomes, start)
-- The hashes of the groups that have several outcomes, in the order of their names. DuckDB sorts names faster without
-- their common prefix, such as sha256, so the order ignores the characters before start.
SELECT _group
FROM (
	SELECT _name, _group
	FROM ({entry_outcomes})
	WHERE _name IS NOT NULL
	GROUP BY ALL
	HAVING count(*) > 1
)
ORDER BY substr(_name, $start)
