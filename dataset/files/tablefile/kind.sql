-- name: columnStatistics(raw, number, zero_padded, with_point, none)
-- The aggregates of one column, in the order of their destinations in scanColumns. raw is the column's value, number is
-- its finite number, and the other arguments are conditions.
-- within: SELECT {} FROM (SELECT '1.5' AS k, 1.5 AS n)
-- example: raw = k
-- example: number = n
-- example: zero_padded = k >= '00' AND k < '0:'
-- example: with_point = contains(k, '.')
-- example: none = false
count({raw}),
count({number}),
count(*) FILTER ({number} = trunc({number})),
count(CASE WHEN {zero_padded} THEN 1 END),
count(CASE WHEN {with_point} THEN 1 END),
count(CASE WHEN {none} THEN 1 END),
approx_count_distinct({raw}),
min({number}),
max({number})
