-- name: tasks(outcomes, measured)
-- The tasks of two queries for a model's outcomes.
-- example: measured = {outcomes}
SELECT coalesce(_task, '') FROM ({outcomes})
UNION
SELECT coalesce(_task, '') FROM ({measured})
