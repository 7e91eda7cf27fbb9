-- name: has_undated_outcomes(outcomes, set_name, name)
-- example: outcomes = {outcomes}
-- example: name = 'test'
SELECT EXISTS (FROM ({outcomes}) WHERE {set_name} = $name AND _captured_at IS NULL)
