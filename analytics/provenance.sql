-- name: selected_samples(gates, schema)
-- The samples of a loop.Selection; selectionQuery returns the arguments.
-- example: gates = gates
SELECT
	round,
	component,
	"index",
	coalesce(generator, '') AS generator,
	coalesce("$gates", '') AS gates,
	_digest,
	_content
FROM "$schema".samples
WHERE campaign = ? AND split = ? AND round BETWEEN ? AND ?

-- name: distinct_versions(last, selected_samples)
-- Up to two pairs of generator and gate versions. If there is only one, its row is the single run.
SELECT DISTINCT $last AS last, generator, gates
FROM ({selected_samples})
LIMIT 2

-- name: made_runs(selected_samples)
-- The runs of consecutive indices that have the same versions.
SELECT round, component, min("index") AS first, max("index") AS last, generator, gates
FROM (
	-- Within a run, the index minus its rank is constant (gaps and islands).
	SELECT
		*,
		"index"::BIGINT - row_number() OVER (PARTITION BY round, component, generator, gates ORDER BY "index") AS run
	FROM ({selected_samples})
)
GROUP BY round, component, generator, gates, run
ORDER BY round, component, first

-- name: shared_samples(selected_samples, set_suffix, schema)
-- The selected samples that also occur on the other side of the train/evaluation divide. The last argument says whether
-- the selection is for training. SharedSamples streams these columns by position.
WITH own AS NOT MATERIALIZED (
	{selected_samples}
), other AS NOT MATERIALIZED (
	-- name is the imported version, the campaign or the evaluation set.
	SELECT
		campaign || CASE
			WHEN example IS NOT NULL THEN '@' || round
			WHEN split = 'train' THEN ''
			ELSE $set_suffix
		END AS name,
		_digest,
		_content
	FROM "$schema".samples
	WHERE (split = 'train') <> ?
)
SELECT round, component, "index", name
FROM own
JOIN (SELECT DISTINCT name, _digest FROM other SEMI JOIN own USING (_digest)) USING (_digest)

UNION

SELECT round, component, "index", name
FROM own
JOIN (SELECT DISTINCT name, _content FROM other WHERE _content IS NOT NULL) USING (_content)

-- name: sample_settings(in_slice)
-- The equivalent of loop.SettingsRules.Of: the round's settings, merged with those of each rule that matches the
-- sample's split and levels.
-- example: in_slice = AND _rule.levels['weather'] IS NULL
-- within: SELECT {} FROM rounds, s.samples
CASE
	WHEN len(rounds.settings_for) = 0 THEN rounds.settings
	ELSE list_reduce(
		list_prepend(rounds.settings, list_transform(
			list_filter(
				rounds.settings_for,
				lambda _rule: (_rule.split IS NULL OR (_rule.split = 'train') = (samples.split = 'train')) {in_slice}
			),
			lambda _rule: _rule.settings
		)),
		lambda _before, _next: map_concat(_before, _next)
	)
END
