-- example: set_label = {set_name}
-- example: condition = true

-- name: failure_definitions
-- The learn_from entry that defines a failure for each model version. If several campaigns learn from a version, the
-- entry is that of the first by name.
SELECT
	space,
	model_line,
	model_version,
	unnest(min({entry: entry, campaign: campaign, metric: metric, task: task, better: better, threshold: threshold}))
FROM main._campaign_trials
GROUP BY space, model_line, model_version

-- name: of_models(lines, versions, names)
-- The condition that a row belongs to one of some model versions. The first two terms let DuckDB skip row groups.
-- within: FROM s.outcomes WHERE {}
-- example: lines = 'm'
-- example: versions = '1'
-- example: names = 'm@1'
(model_line IN ({lines}) AND model_version IN ({versions}) AND model_line || '@' || model_version IN ({names}))

-- name: outcomes_of_models(of_models)
-- within: FROM s.outcomes WHERE {}
{of_models} AND posted_at >= (SELECT min(first_post) FROM main.evaluated_on WHERE {of_models})

-- name: evaluated_models(condition, recent, set_label, failure_definitions)
-- The model versions with outcomes that meet a condition or are among the most recent, the latest first.
WITH listed AS (
	SELECT
		space,
		model_line,
		model_version,
		list(DISTINCT {set_label} ORDER BY {set_label}) AS sets,
		min(first_post) AS began
	FROM main.evaluated_on
	GROUP BY space, model_line, model_version
	QUALIFY {condition} OR row_number() OVER (ORDER BY began DESC) <= $recent
)
SELECT model_line AS line, model_version AS version, campaign, entry, metric, task, better, threshold, sealed, space, sets
FROM listed
LEFT JOIN ({failure_definitions}) USING (space, model_line, model_version)
LEFT JOIN main.models USING (model_line, model_version)
ORDER BY began DESC, sequence DESC

-- name: accuracies(schema, space, condition, limit, object, set_label, failure_definitions)
-- The accuracy and mean loss by model version, set and origin. See Source.Accuracies.
-- example: object = object
WITH definitions AS (
	FROM ({failure_definitions}) WHERE space = $space
), judged AS (
	-- A row's failure comes from the campaign that defines it, or else from the posted column correct.
	SELECT model_line, model_version, eval_set, origin, _source, _sequence, loss, failed,
		hash(example, _task, {object}) AS outcome
	FROM "$schema".examined
	SEMI JOIN definitions USING (campaign, entry, model_line, model_version)
	WHERE {condition}
	UNION ALL
	SELECT model_line, model_version, eval_set, origin, _source, _sequence, loss, NOT correct,
		hash(example, _task, {object})
	FROM "$schema".outcomes
	ANTI JOIN definitions USING (model_line, model_version)
	WHERE {condition}
), counted AS (
	-- A sealed version is counted in bulk. Another version is counted per outcome, to merge its repeated rows.
	SELECT
		model_line,
		model_version,
		eval_set,
		origin,
		coalesce(_source = 'target', false) AS from_target,
		if(sealed, NULL, outcome) AS repeated,
		if(repeated IS NULL, count(*), 1) AS row_count,
		row_count * avg(failed::INTEGER) AS failures,
		sum(loss) AS total_loss,
		count(loss) AS losses,
		max(_sequence) AS latest
	FROM judged
	LEFT JOIN main.models USING (model_line, model_version)
	WHERE failed IS NOT NULL
	GROUP BY model_line, model_version, eval_set, origin, from_target, repeated
)
SELECT
	model_line || '@' || model_version AS model,
	{set_label} AS set,
	origin,
	sum(row_count) AS rows,
	1 - sum(failures) / sum(row_count) AS accuracy,
	sum(total_loss) / sum(losses) AS loss
FROM counted
GROUP BY model, set, origin, from_target
QUALIFY from_target = max(from_target) OVER (PARTITION BY model, set, origin)
ORDER BY max(max(latest)) OVER (PARTITION BY model) DESC, model, origin <> 'real', rows DESC, set
LIMIT $limit
