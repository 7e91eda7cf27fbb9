-- name: lineage(columns, samples, space, schema, counted_sources, on_wanted_set, has_wanted_metric, in_slice, weak_class, outcome_class)
-- Joins each sample with its round, its component and the outcomes that caused it (I10). Those are the outcomes that
-- were in the round's evidence, and that lie in the component's slice or have its weak class.
-- example: columns = samples.digest, rounds.policy, components.slice, outcomes.age
-- example: samples = s.samples
-- example: counted_sources = ('target')
-- example: on_wanted_set = outcomes.eval_set = _entry.eval_set
-- example: has_wanted_metric = _entry.metric = ''
-- example: in_slice = AND {allows_level}
-- example: weak_class = weak_class
-- example: outcome_class = label
SELECT {columns}
FROM {samples} samples
JOIN main.rounds
	ON rounds.campaign = samples.campaign AND rounds.round = samples.round AND rounds.space = $space
JOIN (SELECT *, {weak_class} AS _class FROM main.components) components
	ON components.campaign = samples.campaign
	AND components.round = samples.round
	AND components.split = samples.split
	AND components.component = samples.component
LEFT JOIN (
	-- The outcomes that match an evaluation set, task and metric that a round wanted of their model version.
	SELECT models.campaign AS _campaign, models.round AS _round, models.age, {outcome_class} AS _class, outcomes.*
	FROM (
		SELECT
			campaign,
			round,
			model_line,
			model_version,
			min(age) AS age,
			list(struct_pack(eval_set, task, metric)) AS wanted
		FROM main.evidence_models
		GROUP BY ALL
	) models
	JOIN "$schema".outcomes
		ON outcomes.model_line = models.model_line AND outcomes.model_version = models.model_version
	WHERE outcomes._source IN {counted_sources} AND len(list_filter(models.wanted, lambda _entry:
		(_entry.eval_set = '' OR {on_wanted_set})
		AND (_entry.task = '' OR outcomes._task = _entry.task)
		AND ({has_wanted_metric})
	)) > 0
) outcomes
	ON outcomes._campaign = rounds.campaign
	AND outcomes._round = rounds.round
	-- The outcome existed at the decision.
	AND outcomes._sequence <= rounds.evidence_sequence
	AND (outcomes._class = components._class OR (true {in_slice}))

-- name: class_name(text, pattern, otherwise)
-- The class that a pattern finds in a text.
-- example: text = example
-- example: pattern = '(.*)'
-- example: otherwise = label
-- within: SELECT {} FROM s.outcomes
coalesce(nullif(regexp_extract({text}, $pattern, 1), ''), {otherwise}::VARCHAR)

-- name: class_key(name)
-- evidence.ClassKey in SQL.
-- example: name = label::VARCHAR
-- within: SELECT {} FROM s.outcomes
CASE
	WHEN regexp_matches({name}, '\pL') THEN translate(lower({name}), ' _-./', '')
	ELSE regexp_replace({name}, '\.0\z', '')
END

-- name: distinct_class(name, key, shared_keys)
-- A class's key or, if several classes share that key, its exact name.
-- example: name = label::VARCHAR
-- example: key = label::VARCHAR
-- example: shared_keys = ['a']
-- within: SELECT {} FROM s.outcomes
CASE WHEN list_contains($shared_keys, {key}) THEN {name} ELSE {key} END

-- name: create_lineage_of(schema, lineage)
-- The macro lineage_of(digest) yields one sample's rows of lineage. If the digest comes from a subquery, DuckDB filters
-- the view only after joining all samples with all outcomes. The macro finds the sample first, by its digest prefix.
-- example: lineage = FROM _found
-- setup: DROP MACRO TABLE s.lineage_of
CREATE MACRO "$schema".lineage_of(_wanted) AS TABLE
WITH _one AS MATERIALIZED (
	SELECT _wanted::VARCHAR AS digest
), _found AS MATERIALIZED (
	SELECT samples.*
	FROM "$schema".samples
	JOIN _one ON samples._digest = TRY_CAST('0x' || _one.digest[8:23] AS UBIGINT) AND samples.digest = _one.digest
)
{lineage}

-- name: allows_level(slice, factor, table, column)
-- True if a slice, whose levels are a map from factors to lists, allows a row's level of one factor.
-- example: slice = components
-- example: table = outcomes
-- example: column = weather
-- within: FROM components, s.outcomes WHERE {}
({slice}.levels[$factor] IS NULL OR list_contains({slice}.levels[$factor], {table}."$column"::VARCHAR))
