-- name: anyObservation(schema)
SELECT true AS found FROM "$schema".observations LIMIT 1
