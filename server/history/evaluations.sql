-- name: realOutcomes(schema, table, line, versions, condition)
-- The outcomes of some versions on real examples from deployment. _identity is the same for all results on an example.
-- Without a date, an example's name holds within all versions of its set.
-- example: table = current_outcomes
-- example: versions = '1', '2'
-- example: condition = true
SELECT
	*,
	floor(epoch_us(_captured_at) / 86400000000)::BIGINT * 86400000000 AS _day,
	hash(concat_ws(
		chr(0),
		coalesce(_task, ''),
		coalesce(_captured_by, ''),
		coalesce('@' || epoch_us(_captured_at), split_part(eval_set, '@', 1), ''),
		example
	)) AS _identity
FROM "$schema"."$table"
WHERE model_line = $line AND model_version IN ({versions}) AND origin = 'real' AND _source = 'target' AND ({condition})

-- name: datedOutcomes(realOutcomes, days, schema, line, period)
-- The outcomes of some days, for the query evaluations. An example counts once: with the version that was the first to
-- post results of its day, and in the set to which that version has posted it last.
-- example: days = [0]
-- example: period = true
WITH first_posts (_version, _posted_day, _first_post) AS (
	-- The table keeps the rows that a correction has superseded.
	SELECT model_version, floor(epoch_us(_captured_at) / 86400000000)::BIGINT * 86400000000, min(posted_at)
	FROM "$schema".outcomes
	WHERE model_line = $line AND {period}
	GROUP BY 1, 2
)
SELECT *, _day AS _night, false AS _is_late, false AS _is_known, false AS _differs, false AS _is_uncertain
FROM (
	FROM ({realOutcomes})
	LEFT JOIN first_posts ON model_version = _version AND _day = _posted_day
	WHERE list_contains($days, _day)
	QUALIFY model_version = first_value(model_version) OVER (
		PARTITION BY _identity ORDER BY least(_first_post, posted_at), model_version
	)
)
QUALIFY eval_set IS NOT DISTINCT FROM first_value(eval_set) OVER (PARTITION BY _identity ORDER BY posted_at DESC, eval_set)

-- name: undatedOutcomes(realOutcomes, pairs, scenario)
-- The outcomes of the newer version of each pair, for the query evaluations. An example is known if that version or the
-- older one had it earlier.
-- example: pairs = ('1', '2', 5, 7, false)
-- example: scenario = weather::VARCHAR
WITH pairs (_older, _newer, _older_seal, _newer_seal, _is_dated) AS (
	VALUES {pairs}
), results AS NOT MATERIALIZED (
	-- Reading the outcomes twice takes less memory than keeping them.
	{realOutcomes}
), examples AS MATERIALIZED (
	SELECT
		model_version AS version,
		coalesce(eval_set, '') AS set_name,
		_identity AS identity,
		min(_sequence) AS sequence,
		min(posted_at) AS posted,
		bool_or(sample IS NOT NULL) AS is_sample,
		if(count(*) = 1, min(hash([{scenario}])), NULL) AS scenario
	FROM results
	GROUP BY 1, 2, 3
), sealed_sets AS (
	SELECT DISTINCT version, set_name FROM examples JOIN pairs ON version = _newer WHERE sequence <= _newer_seal
), candidates AS (
	SELECT examples.*, _newer FROM examples JOIN pairs ON version = _newer
	UNION ALL
	-- Late results on the newer version's set serve only to compare the two versions.
	SELECT examples.*, _newer
	FROM examples
	JOIN pairs ON examples.version = _older
	LEFT JOIN sealed_sets ON sealed_sets.version = _newer AND sealed_sets.set_name = examples.set_name
	WHERE sequence <= _older_seal OR sealed_sets.version IS NULL
), matches AS (
	SELECT
		version AS _matched_version,
		set_name AS _matched_set,
		identity AS _matched_identity,
		lag(version) OVER earlier IS NOT NULL AS _is_known,
		lag(scenario) OVER earlier <> scenario AS _differs,
		lag(set_name) OVER earlier <> set_name AND NOT is_sample AS _is_uncertain
	FROM candidates
	WINDOW earlier AS (PARTITION BY _newer, identity ORDER BY version = _newer, posted, set_name)
	QUALIFY version = _newer
)
SELECT
	results.*,
	_sequence > _newer_seal AS _is_late,
	if(_is_late, epoch_us(posted_at) // 86400000000, 0) AS _night,
	_is_known,
	_differs,
	_is_uncertain
FROM results
JOIN pairs ON model_version = _newer
JOIN matches ON model_version = _matched_version AND coalesce(eval_set, '') = _matched_set AND _identity = _matched_identity

-- name: inSlice(condition)
-- example: condition = weather IN ('fog')
-- within: SELECT {} FROM s.outcomes
CASE WHEN {condition} THEN 'yes' END

-- name: evaluations(outcomes, losses, measures, columns, factors, max_levels, max_cells, whole_set, class_prefix)
-- Counts outcomes by evaluation and measure; see the type evaluationRow. losses has an expression for each measure, the
-- failure rate first. columns begins with those of the factors.
-- example: outcomes = {undatedOutcomes}
-- example: losses = iou
-- example: measures = 1
-- example: columns = weather::VARCHAR
-- example: factors = 1
-- example: max_levels = 9
-- example: max_cells = 9
WITH measured AS MATERIALIZED (
	SELECT
		{
			version: model_version,
			task: coalesce(_task, ''),
			source: coalesce(_captured_by, ''),
			eval_set: coalesce(eval_set, ''),
			day: _night,
			is_late: _is_late,
			measure: _measure,
			is_total: _measure > 0 AND _is_total,
			is_known: _is_known AND NOT _is_total
		} AS _key,
		hash(_key) AS evaluation, -- grouping by a number is much faster
		_measure > 0 AND example = $whole_set AS is_whole_set,
		epoch_us(posted_at) AS posted,
		hash("group") AS cluster,
		_differs AS differs,
		_is_uncertain AS is_uncertain,
		object IS NOT NULL AND prediction IS NOT NULL AND coalesce(label::VARCHAR, 'none') = 'none' AS is_false_detection,
		_value AS loss,
		[{columns}] AS levels
	FROM (
		SELECT
			*,
			example = $whole_set OR starts_with(example, $class_prefix) AS _is_total,
			unnest(range($measures)) AS _measure,
			unnest([{losses}]) AS _value
		FROM ({outcomes})
	)
	WHERE abs(_value) < 1e100 -- its square must be finite
), keys AS (
	SELECT evaluation, any_value(_key) AS key, bool_or(is_false_detection) AS has_false_detections
	FROM measured
	GROUP BY evaluation
), clusters AS (
	SELECT
		evaluation,
		is_whole_set,
		min(posted) AS posted,
		count(*)::DOUBLE AS n,
		sum(loss) AS k,
		sum(loss * loss) AS q,
		count(*) FILTER (differs) AS contradictions,
		bool_or(is_uncertain) AS is_uncertain
	FROM measured
	GROUP BY evaluation, is_whole_set, cluster
), totals AS (
	-- The design effect is the variance between the groups, over that of independent rows. The total of a whole set
	-- replaces the mean of its classes' totals.
	SELECT
		evaluation,
		min(posted) AS first_post,
		sum(n) AS rows,
		sum(k) AS loss,
		sum(q) AS squares,
		loss / rows AS mean,
		(sum(k * k) - 2 * mean * sum(k * n) + mean * mean * sum(n * n)) / nullif(squares - loss * mean, 0) AS effect,
		sum(n * n) / rows AS rows_per_group,
		count(*) AS groups,
		sum(contradictions) / rows AS differing,
		bool_or(is_uncertain) AS is_uncertain
	FROM clusters
	GROUP BY evaluation, is_whole_set
	QUALIFY row_number() OVER (PARTITION BY evaluation ORDER BY is_whole_set DESC) = 1
), combinations AS MATERIALIZED (
	SELECT evaluation, levels, count(*)::DOUBLE AS rows, sum(loss) AS loss, sum(loss * loss) AS squares
	FROM measured
	GROUP BY evaluation, levels
), by_level AS (
	SELECT evaluation, position, value, sum(rows) AS rows, sum(loss) AS loss, sum(squares) AS squares
	FROM (SELECT *, unnest(range(len(levels))) AS position, unnest(levels) AS value FROM combinations)
	WHERE value IS NOT NULL
	GROUP BY evaluation, position, value
), listed_levels AS (
	SELECT
		evaluation,
		list_sort(list({position: position, value: value, rows: rows, loss: loss, squares: squares})) AS levels
	FROM (
		FROM by_level
		QUALIFY row_number() OVER (PARTITION BY evaluation, position ORDER BY rows DESC, value) <= $max_levels
	)
	GROUP BY evaluation
), listed_cells AS (
	SELECT evaluation, list_sort(list({'values': levels[1:$factors], rows: rows, loss: loss, squares: squares})) AS cells
	FROM (
		FROM combinations
		QUALIFY row_number() OVER (PARTITION BY evaluation ORDER BY rows DESC, hash(levels)) <= $max_cells
	)
	GROUP BY evaluation
)
SELECT
	unnest(key),
	first_post,
	rows,
	loss,
	squares,
	-- A few groups cannot show their variance, so their rows are taken to agree.
	if(groups < 5, rows_per_group, least(effect, rows_per_group)) AS design_effect,
	has_false_detections,
	differing,
	is_uncertain,
	levels,
	if(key.is_total, NULL, cells) AS cells
FROM totals
JOIN keys USING (evaluation)
LEFT JOIN listed_levels USING (evaluation)
LEFT JOIN listed_cells USING (evaluation)
ORDER BY key.is_late, first_post, key
