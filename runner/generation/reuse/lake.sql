-- name: committed(schema, digests)
-- Those of some digests that committed samples have.
-- example: digests = ['a', 'b']
SELECT DISTINCT digest
FROM "$schema".samples
WHERE digest IN (SELECT unnest({digests}))
