-- example: column = weather
-- example: assignments = weather = NULL
-- example: versions = 1
-- example: table = outcomes

-- name: adopt_new_values(schema, table, column, value, levels, new_values)
-- Gives outcomes the level that the space lacked when they were posted. The argument is the first reference to update.
-- example: new_values = new_values
-- example: value = new_values->>'weather'
-- example: levels = 'fog'
UPDATE "$schema"."$table"
SET "$column" = {value}
WHERE _reference >= ?::UBIGINT AND "$new_values" IS NOT NULL AND ({value}) IN ({levels})

-- name: has_new_values(schema, table, new_values)
-- example: new_values = new_values
SELECT count(*) > 0
FROM "$schema"."$table"
WHERE _reference >= ?::UBIGINT AND "$new_values" IS NOT NULL

-- name: in_earlier_round(space, versions)
-- Whether a sample was generated under one of the given versions of its space.
-- within: FROM s.samples WHERE {}
EXISTS (
	FROM main.rounds earlier
	WHERE earlier.space = $space AND earlier.space_version IN ({versions})
		AND earlier.campaign = samples.campaign AND earlier.round = samples.round
)

-- name: fill_earlier_samples(schema, assignments, in_earlier_round)
UPDATE "$schema".samples
SET {assignments}
WHERE _reference >= ?::UBIGINT AND {in_earlier_round}

-- name: of_earlier_sample(schema, in_earlier_round)
-- within: FROM s.outcomes WHERE {}
"sample" IN (SELECT digest FROM "$schema".samples WHERE {in_earlier_round})

-- name: fill_earlier_outcomes(schema, table, assignments, only, of_earlier_sample)
-- example: only = true
UPDATE "$schema"."$table"
SET {assignments}
WHERE _reference >= ?::UBIGINT AND {only} AND {of_earlier_sample}
