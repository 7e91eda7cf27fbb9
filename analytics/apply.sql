-- name: insert_round(rules_type)
-- example: rules_type = STRUCT(split VARCHAR, levels MAP(VARCHAR, VARCHAR[]), settings MAP(VARCHAR, VARCHAR))[]
INSERT INTO rounds VALUES (
	-- campaign, round, space and its version, policy and its version, strategy
	?, ?, ?, ?, ?, ?, ?,
	-- settings, settings_for
	coalesce(?::JSON::MAP(VARCHAR, VARCHAR), MAP {}), ?::JSON::{rules_type},
	-- the evidence's digest, key, sequence and rows
	?, nullif(?, ''), ?, ?,
	-- seed, step, KL divergence, failure rate, decided_at
	?::UBIGINT, ?, ?, ?, make_timestamptz(?::BIGINT)
)

-- name: insert_components
-- Inserts the components of a campaign's round from a JSON list of componentRow.
-- example: 3 = '[]'
INSERT INTO components
SELECT
	?, ?, split, component, slice, share, quota,
	nullif(source, ''),
	rows, failures, rate, lift, q, sentence,
	map(factors, fixed),
	map(factors, levels),
	block, signal, weak_class, policy_version, strategy
FROM (
	SELECT unnest(from_json(?::JSON, '[{
		"split": "VARCHAR",
		"component": "INTEGER",
		"slice": "VARCHAR",
		"share": "DOUBLE",
		"quota": "UBIGINT",
		"source": "VARCHAR",
		"rows": "BIGINT",
		"failures": "BIGINT",
		"rate": "DOUBLE",
		"lift": "DOUBLE",
		"q": "DOUBLE",
		"sentence": "VARCHAR",
		"factors": ["VARCHAR"],
		"fixed": ["VARCHAR"],
		"levels": [["VARCHAR"]],
		"block": "BIGINT",
		"signal": "VARCHAR",
		"weak_class": "VARCHAR",
		"policy_version": "INTEGER",
		"strategy": "VARCHAR"
	}]'), recursive := true)
)

-- name: renumber(table, reference, first, last)
-- Points the rows that the changes first to last have added to their positions in the merged part.
-- It does not join on rowid, which may be the name of a factor.
-- example: table = s.samples
UPDATE {table} AS stored
SET _reference = $reference, _row = merged.position
FROM (
	SELECT _sequence, _row, row_number() OVER (ORDER BY _sequence, _row) - 1 AS position
	FROM {table}
	WHERE _sequence BETWEEN $first AND $last
) merged
WHERE stored._sequence BETWEEN $first AND $last
	AND stored._sequence = merged._sequence
	AND stored._row = merged._row

-- name: has_parts(kind, space, first, last)
-- Whether a table has a part whose rows were first added in a range of sequences.
SELECT count(*) > 0
FROM parts
WHERE kind = $kind AND space = $space AND _first BETWEEN $first AND $last

-- name: delete_unused_evaluations(schema)
-- Deletes a space's evaluations whose outcomes have all been deleted.
DELETE FROM evaluated_on
WHERE space = ? AND NOT EXISTS (
	FROM "$schema".outcomes
	WHERE outcomes.model_line = evaluated_on.model_line
		AND outcomes.model_version = evaluated_on.model_version
		AND coalesce(outcomes.eval_set, '') = evaluated_on.eval_set
)
