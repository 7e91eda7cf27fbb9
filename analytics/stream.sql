-- name: with_casts(casts, query)
-- A query with some of its columns replaced. It is one line for the same reason as subquery.
-- example: casts = weather::VARCHAR AS weather
-- example: query = FROM s.samples
SELECT * REPLACE ({casts}) FROM ({query})

-- name: without_columns(columns, query)
-- example: columns = _row
-- example: query = FROM s.samples
SELECT * EXCLUDE ({columns}) FROM ({query})
