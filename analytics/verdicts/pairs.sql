-- name: gated_outcomes(side, outcomes, cost, object, label, levels, is_anonymous, only_target)
-- A model's outcomes that have a cost. levels names a slice for each factor, or is NULL.
-- example: side = 0
-- example: outcomes = {identified_by_name}
-- example: cost = _failed
-- example: object = object
-- example: label = label
-- example: levels = weather::VARCHAR
-- example: is_anonymous = false
-- example: only_target = true
SELECT
	$side AS side,
	example AS name,
	{is_anonymous} AS is_anonymous,
	hash(if({is_anonymous}, 0, _example), _task) AS id,
	coalesce(try_cast(split_part(eval_set, '@', 2) AS BIGINT), -(hash(eval_set) >> 2)::BIGINT) AS version,
	epoch_us(_captured_at) // 86400000000 AS day,
	nullif(_captured_by, '') AS camera,
	if("group" <> example, hash("group"), NULL) AS named_group,
	hash("group") AS partition_key,
	{object} AS object,
	{label} AS class,
	concat_ws(chr(31), {levels}) AS levels,
	({cost})::DOUBLE AS cost,
	_sequence::HUGEINT << 32 | _row AS position
FROM ({outcomes})
WHERE isfinite(({cost})::DOUBLE) AND (NOT $only_target OR _source = 'target')

-- name: paired_cells(outcomes, is_metric, partitions, partition)
-- The results of two models on the same examples of a set, in one partition of its groups. See pairedCells.
-- example: outcomes = {gated_outcomes}
-- example: is_metric = false
WITH outcomes AS NOT MATERIALIZED (
	{outcomes}
), evaluations AS (
	SELECT DISTINCT side, version, day, camera FROM outcomes
), expected AS (
	-- The old model's evaluations that the new model has repeated, on the same version of the set or on a later one.
	-- Only their examples can be missing: a deployed model has results of many other days.
	SELECT DISTINCT hash(a.version, a.day, a.camera) AS evaluation
	FROM evaluations a
	JOIN evaluations b ON coalesce(a.day, b.day, 0) = coalesce(b.day, 0)
		AND coalesce(a.camera, b.camera, '') = coalesce(b.camera, '')
	WHERE a.side = 0 AND b.side = 1 AND (
		a.version = b.version
		OR a.version < b.version AND a.version = (SELECT max(version) FROM evaluations WHERE side = 0)
	)
), identified AS (
	-- If only one model's row lacks the day or the source, it stands for the latest example of that name.
	-- A row is concurrent if the other model has results of its day, or if the day is unknown.
	SELECT * EXCLUDE (id, day, partition_key),
		day IS NULL OR (1 - side) IN (SELECT side FROM evaluations WHERE day IS NULL)
			OR hash(1 - side, day) IN (SELECT hash(side, day) FROM evaluations) AS is_concurrent,
		hash(version, day, camera) IN (FROM expected) AS is_expected,
		hash(
			id,
			coalesce(day, if(bit_or(1 << side) FILTER (day IS NULL) OVER named < 3, max(day) OVER named, NULL)),
			coalesce(camera, if(
				bit_or(1 << side) FILTER (camera IS NULL) OVER named < 3,
				arg_max(camera, (day, camera)) OVER named,
				NULL
			))
		) AS example
	FROM outcomes
	WHERE partition_key % $partitions = $partition
	WINDOW named AS (PARTITION BY id)
), versions AS (
	-- An example counts once: in the latest version of the set in which both models have it, or else in each one's
	-- latest. All counts of a set are one example here, and need the same version.
	SELECT
		example,
		max(version) FILTER (sides = 3) AS shared,
		coalesce(shared, max(version) FILTER (sides = 1)) AS old_version,
		coalesce(shared, max(version) FILTER (sides = 2)) AS new_version,
		old_version IS NOT NULL AND new_version IS NOT NULL AS is_paired,
		min(named_group) AS example_group,
		bool_or(has_scenarios) AS has_scenarios
	FROM (
		SELECT example, version, bit_or(1 << side) AS sides, min(named_group) AS named_group,
			count(*) FILTER (object = '' AND side = 0) > 1 AS has_scenarios
		FROM identified
		GROUP BY example, version
	)
	GROUP BY example
), objects AS (
	SELECT
		example, object, is_anonymous, is_paired, shared, example_group,
		if(is_anonymous, hash(example, name, levels), coalesce(example_group, example)) AS "group",
		min(name) AS first_name,
		min(position) AS position,
		bool_or(is_expected) AS is_expected,
		bool_or(is_concurrent) AS is_concurrent,
		avg(cost) FILTER (side = 0) AS old_cost,
		avg(cost) FILTER (side = 1) AS new_cost,
		concat_ws(
			chr(31), '', arg_max(nullif(levels, ''), side), 'label=' || arg_max(class, side), 'captured_by=' || max(camera)
		) AS slices
	FROM identified
	JOIN versions USING (example)
	WHERE version = if(side = 0, old_version, new_version) AND (shared IS NOT NULL OR NOT is_anonymous)
	GROUP BY example, object, is_anonymous, is_paired, shared, example_group, "group", if(has_scenarios, levels, '')
	-- A name that has another class in another version is another example, or has been relabelled.
	HAVING shared IS NOT NULL OR min(class) IS NOT DISTINCT FROM max(class)
), judged AS (
	-- A failure that only one model has in a paired example may be its false detection, and counts.
	SELECT *,
		is_paired AND (
			old_cost + new_cost IS NOT NULL
			OR NOT $is_metric AND (is_anonymous OR coalesce(old_cost, new_cost) > 0 AND NOT starts_with(object, 'true:'))
			OR NOT $is_metric AND object = ''
		) AS counts,
		NOT counts AND new_cost IS NULL AND is_expected AS is_missing
	FROM objects
), by_group AS (
	SELECT
		slice,
		count(old_cost) FILTER (counts) AS old_rows,
		count(new_cost) FILTER (counts) AS new_rows,
		coalesce(sum(old_cost) FILTER (counts), 0) AS old_sum,
		coalesce(sum(new_cost) FILTER (counts), 0) AS new_sum,
		coalesce(sum(if($is_metric, 1, 1 - old_cost)) FILTER (is_missing), 0) AS missing,
		bit_xor(hash("group", example, object)) AS fingerprint
	FROM (SELECT *, unnest(string_split(slices, chr(31))) AS slice FROM judged WHERE counts OR is_missing)
	GROUP BY slice, "group"
), tallies AS (
	-- The groups of a metric are tallied by the first two digits of their difference.
	SELECT
		slice,
		{groups: count(*), rows: [old_rows, new_rows], cost: [avg(old_sum), avg(new_sum)], missing: missing} AS tally,
		bit_xor(fingerprint) AS fingerprint
	FROM by_group
	GROUP BY slice, old_rows, new_rows, missing,
		if($is_metric, hash(printf('%.1e', new_sum - old_sum)), hash([old_sum, new_sum]))
), cells AS (
	SELECT slice, list(tally ORDER BY tally) AS tallies, bit_xor(fingerprint)::VARCHAR AS fingerprint
	FROM tallies
	GROUP BY slice
	-- Labels may be texts, each with one example.
	HAVING slice = '' OR sum(tally.groups) > 1
), neighbours AS (
	SELECT
		min(first_name) AS name,
		min(position) AS posted,
		min(slices) AS slices,
		coalesce(sum(new_cost), 0) - coalesce(sum(old_cost), 0) AS loss
	FROM judged
	WHERE counts AND example_group IS NULL AND NOT is_anonymous
	GROUP BY example
	ORDER BY name, posted
	LIMIT 5000
)
SELECT
	(SELECT list(cells) FROM cells) AS cells,
	(
		SELECT list({position: place, stratum: hash(slices) >> 34, loss: loss} ORDER BY name, posted)
		FROM (SELECT *, row_number() OVER (ORDER BY posted) AS place FROM neighbours)
	) AS ungrouped,
	count(DISTINCT example) FILTER (NOT is_paired) AS unpaired,
	[
		count(DISTINCT example) FILTER (NOT is_paired AND is_concurrent AND new_cost IS NULL),
		count(DISTINCT example) FILTER (NOT is_paired AND is_concurrent AND old_cost IS NULL)
	] AS unmatched,
	count(DISTINCT if(is_anonymous, "group", example)) FILTER (counts) AS examples,
	count(DISTINCT coalesce(shared, -1)) FILTER (counts) > 1 AS spans_versions
FROM judged
