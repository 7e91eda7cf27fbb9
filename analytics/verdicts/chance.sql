-- name: label_counts(outcomes, label, object)
-- See labelCounts.
-- example: label = weather::VARCHAR
-- example: object = ''
SELECT
	count(_label) AS classes,
	coalesce(max(_rows) FILTER (_label IS NOT NULL) / sum(_rows), 0) AS largest,
	coalesce(bool_or(_has_objects), false) AS has_objects
FROM (SELECT {label} AS _label, count(*) AS _rows, bool_or({object} <> '') AS _has_objects FROM ({outcomes}) GROUP BY 1)
