-- example: is_sample = digest = ''

-- name: namesakesOfSamples(schema, is_sample)
-- The model lines and evaluation sets that have an outcome without a sample under the name of one of some imported samples.
-- subject is the line's experiment, or else the line itself.
SELECT line, _set AS eval_set, coalesce(min(experiment), line) AS subject
FROM (
	SELECT DISTINCT model_line AS line, coalesce(eval_set, '') AS _set
	FROM "$schema".outcomes
	WHERE sample IS NULL AND example IN (SELECT example FROM "$schema".samples WHERE {is_sample})
)
LEFT JOIN main.experiment_runs ON campaign = line
GROUP BY line, _set
ORDER BY ALL

-- name: isOnTestImage(schema, is_sample, lines, sets, datasets)
-- The condition that an outcome names one of some samples in the dataset of its line and set. The lists are parallel.
-- within: FROM s.outcomes WHERE {}
-- example: lines = ['m']
-- example: sets = ['test@1']
-- example: datasets = ['m.test.1.test-images']
sample IS NULL AND [model_line, coalesce(eval_set, ''), example] IN (
	SELECT [_line, _set, example]
	FROM "$schema".samples
	JOIN (SELECT unnest($lines) AS _line, unnest($sets) AS _set, unnest($datasets) AS _dataset) ON campaign = _dataset
	WHERE {is_sample}
)
