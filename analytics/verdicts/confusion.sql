-- example: outcomes = {identified_by_name}
-- example: label = label
-- example: prediction = prediction
-- example: condition = true

-- name: confusion(outcomes, condition, label, prediction, no_class, selected, shown_classes, listed_classes, mistakes)
-- The parts of a Confusion. Each row has a kind, a label, a prediction and a count.
-- example: selected = ['cat', 'dog']
WITH counted AS MATERIALIZED (
	SELECT {label} AS label, {prediction} AS prediction, count(*) AS outcomes
	FROM ({outcomes})
	WHERE {condition}
	GROUP BY ALL
), cells AS (
	-- The matrix is empty unless there are both labels and predictions.
	FROM counted
	WHERE (SELECT bool_or(label <> $no_class) AND bool_or(prediction <> $no_class) FROM counted)
), ranked AS (
	-- Both classes of each cell, with the cell's rank. The most frequent mistakes come first.
	SELECT
		unnest([label, prediction]) AS class,
		outcomes,
		label IN $selected OR prediction IN $selected AS is_related,
		row_number() OVER (ORDER BY label = prediction, outcomes DESC, label, prediction) AS rank
	FROM cells
), usual AS (
	-- The classes that are shown if no cell is selected.
	SELECT class
	FROM ranked
	GROUP BY class
	ORDER BY min(rank), class
	LIMIT $shown_classes
), focus AS (
	SELECT count(*) > 0 AS is_moved
	FROM ranked
	ANTI JOIN usual USING (class)
	WHERE class IN $selected
), shown AS (
	-- The selected classes come first only if they would not be shown otherwise, so that the matrix stays in place when
	-- one of its cells is chosen.
	SELECT class
	FROM ranked, focus
	GROUP BY class
	ORDER BY
		bool_or(is_moved AND class IN $selected) DESC,
		min(rank) FILTER (is_moved AND is_related) NULLS LAST,
		min(rank),
		class
	LIMIT $shown_classes
)
FROM (
	(
		SELECT 'class' AS kind, class AS label, '' AS prediction, 0 AS outcomes
		FROM ranked
		GROUP BY class
		ORDER BY sum(ranked.outcomes) DESC, class
		LIMIT $listed_classes
	)
	UNION ALL
	SELECT 'shown', class, '', 0
	FROM shown
	UNION ALL
	SELECT
		'cell',
		if(label IN (FROM shown), label, '') AS shown_label,
		if(prediction IN (FROM shown), prediction, '') AS shown_prediction,
		sum(outcomes)
	FROM cells
	GROUP BY shown_label, shown_prediction
	UNION ALL
	(
		SELECT 'mistake', *
		FROM cells
		WHERE label <> prediction
		ORDER BY outcomes DESC, label, prediction
		LIMIT $mistakes
	)
)
ORDER BY outcomes DESC, label = $no_class, try_cast(label AS DOUBLE), label, prediction

-- name: answers(outcomes, key, label, prediction, object)
-- An Answer for each value of key. A detector names a true object true:CLASS:N, and a false detection false:CLASS:N.
-- example: key = example
-- example: object = object
SELECT
	{key} AS _key,
	arg_max({label: {label}, prediction: {prediction}}, (NOT correct, _sequence, _row))
		FILTER ({prediction} IS NOT NULL AND NOT regexp_matches({object}, '^(true|false):')) AS cell,
	list_sort(list(DISTINCT substr({object}, 6)) FILTER (starts_with({object}, 'true:') AND NOT correct)) AS missed,
	count(DISTINCT {object}) FILTER (starts_with({object}, 'false:')) AS false_detections
FROM ({outcomes})
GROUP BY _key

-- name: outcomes_where(schema, condition)
FROM "$schema".outcomes
WHERE {condition}

-- name: example_outcomes(outcomes, examples, condition)
-- example: examples = 'a', 'b'
FROM ({outcomes})
WHERE example IN ({examples}) AND {condition}
