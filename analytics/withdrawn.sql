-- name: insert_withdrawn(rows)
-- The parameters are the space, the campaign, the author, the reason and the time.
-- example: rows = (1, 'train', 0, 0, 0, 'sha256:00', 'shapes@1')
INSERT INTO withdrawn_samples
SELECT ?, ?, *, ?, ?, make_timestamptz(?::BIGINT)
FROM (VALUES {rows})

-- name: has_withdrawn(space)
SELECT EXISTS (FROM main.withdrawn_samples WHERE space = $space)

-- name: is_not_withdrawn(space)
-- within: FROM s.outcomes WHERE {}
(outcomes.sample IN (SELECT digest FROM main.withdrawn_samples WHERE space = $space)) IS NOT TRUE
