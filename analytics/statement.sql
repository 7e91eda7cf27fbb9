-- name: subquery(query)
-- An analyst's query. It starts on the first line, so that errors have the analyst's line numbers, and it may end in a
-- comment.
-- example: query = FROM s.samples -- all
SELECT * FROM ({query}
)
