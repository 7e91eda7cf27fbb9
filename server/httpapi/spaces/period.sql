-- name: periods(schema, source)
-- The present of one source alone, or of all sources if source is empty. Sources with equal days share a row.
SELECT
	list(_source ORDER BY _source) AS sources,
	if($source = '', since, since_alone) AS first_day,
	newest,
	min(min(oldest)) OVER () AS oldest,
	sum(count(*)) OVER () = 1 AND bool_and(has_one_post) AS is_one_post
FROM "$schema"._periods
WHERE $source IN ('', _source)
GROUP BY first_day, newest
QUALIFY first_day IS NOT NULL
ORDER BY newest, first_day

-- name: sourcesSince(sources, day)
-- example: sources = ['line-2']
-- within: FROM s._observations WHERE {}
(list_contains($sources, _source) AND _day >= $day)

-- name: windowsSince(time)
-- The windows that reach beyond a time. The first comparison lets DuckDB skip older row groups.
-- example: time = '2026-12-01'
-- within: FROM s._observations WHERE {}
_until >= $time::TIMESTAMPTZ AND (_until > $time::TIMESTAMPTZ OR _from = _until)
