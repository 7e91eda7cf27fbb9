-- name: has_real_rows(schema)
SELECT
	EXISTS (FROM "$schema".outcomes WHERE origin = 'real')
	OR EXISTS (FROM "$schema".epoch_outcomes WHERE origin = 'real') AS outcomes,
	EXISTS (FROM "$schema".observations) AS observations
