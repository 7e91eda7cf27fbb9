-- name: rows_added_after
-- The number of rows in the parts that were added after a sequence.
SELECT coalesce(sum(rows), 0)::BIGINT
FROM parts
WHERE reference > ?
