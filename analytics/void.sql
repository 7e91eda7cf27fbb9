-- example: references = 1::UBIGINT, 2::UBIGINT

-- name: listed_parts(references)
SELECT reference, space, kind, key
FROM parts
WHERE reference IN ({references})

-- name: is_voided(references)
-- True for the listed rows of some parts. A row is listed as one number: its part's reference in the upper 32 bits, and
-- its position in the lower. The first condition lets DuckDB skip the row groups of other parts.
-- within: DELETE FROM s.samples WHERE {}
_reference IN ({references}) AND (_reference << 32) + _row IN (SELECT unnest(?::UBIGINT[]))
