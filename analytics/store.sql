-- name: view_state
-- The only row of _view. Files of other formats have other columns, and must still report their format.
SELECT * FROM _view

-- name: space_versions
-- Every version of every space, in the order in which they were added.
SELECT schema, document::VARCHAR AS document
FROM spaces
ORDER BY sequence

-- name: count_rows(query)
-- example: query = FROM s.samples
SELECT count(*) FROM ({query})
