-- name: set_name(unnamed)
-- The name of a row's evaluation set. All versions of a set have one name.
-- within: SELECT {} FROM s.outcomes
-- example: unnamed = '-'
coalesce(nullif(split_part(eval_set, '@', 1), ''), $unnamed)

-- name: numbered_outcomes(model, own_set, outcomes)
-- A model's part of the outcomes in the query sets. own_set is the set that the model's campaign generates.
-- example: own_set = 'c.eval'
SELECT $model AS model, $own_set AS own_set, eval_set, example, _source, origin, posted_at
FROM ({outcomes})

-- name: sets(outcomes, models, campaigns, requested, version, on_requested, set_name, generated_suffix, is_anonymous, is_summary)
-- The evaluation sets on which any of the models has outcomes, the best first. See Request.sets and setRow.
-- example: outcomes = {numbered_outcomes}
-- example: models = ['m@1']
-- example: campaigns = ['c']
-- example: on_requested = true
-- example: is_anonymous = false
-- example: is_summary = false
WITH compared AS (
	FROM main.models
	WHERE model_line || '@' || model_version IN $models
), training_data AS (
	SELECT unnest(trained_on) AS data FROM compared
), involved AS (
	-- The given campaigns, and those that made the models' training data.
	SELECT unnest($campaigns) AS campaign
	UNION
	SELECT unnest(map_keys(trained_rounds)) FROM compared
	UNION
	SELECT split_part(data, '@', 1) FROM training_data
), counted AS MATERIALIZED (
	-- The view is read once, because DuckDB plans it again for each reference.
	FROM main.campaign_models
	SEMI JOIN involved USING (campaign)
	WHERE counts
), steering AS (
	-- The sets that the involved campaigns learn from and, if a round used them, the time of its decision.
	SELECT *, {set_name} AS steering_set
	FROM (
		SELECT campaign, eval_set, NULL AS decided_at
		FROM (
			SELECT campaign, eval_set FROM main.learned_from
			UNION
			SELECT campaign, eval_set FROM main.evidence_models
		)
		WHERE eval_set <> ''
		UNION
		SELECT campaign, counted.eval_set, decided_at
		FROM counted
		JOIN main.evidence_models USING (campaign, model_line, model_version)
		JOIN main.rounds USING (campaign, round)
	)
	SEMI JOIN involved USING (campaign)
), will_steer AS (
	-- The sets whose outcomes count in a round that is not decided yet.
	SELECT {set_name} AS steering_set
	FROM counted
	SEMI JOIN (
		FROM main.campaigns WHERE state IN ('running', 'paused') AND round < coalesce(nullif(rounds, 0), round + 1)
	) USING (campaign)
), tilted AS (
	FROM main.campaigns
	SEMI JOIN involved USING (campaign)
), by_model AS (
	-- One row for each model and set.
	SELECT
		model,
		{set_name} AS set_name,
		set_name = min(own_set) AS is_own,
		count(*) AS outcomes,
		count_if({is_anonymous}) AS anonymous,
		count_if({is_summary}) AS summaries,
		bool_or(_source IS NULL) AS has_training_rows,
		coalesce(bool_or(_source = 'target'), false) AS from_target,
		bool_and(origin = 'real') AS is_real,
		bool_or(origin = 'real') AS has_real,
		bool_or($requested = '' OR coalesce({on_requested}, false)) AS is_requested,
		list(DISTINCT eval_set) FILTER (ends_with(eval_set, $version)) AS versions,
		min(posted_at) AS first_post
	FROM ({outcomes})
	GROUP BY model, set_name
), classified AS (
	-- Each version of a set that a campaign generates has new examples. The versions of other sets share their
	-- examples.
	SELECT *, set_name IN (SELECT campaign || $generated_suffix FROM main.rounds) AS is_generated
	FROM by_model
), trained AS (
	SELECT *,
		has_training_rows OR EXISTS (
			FROM training_data
			WHERE split_part(data, '@', 1) = set_name
				AND (NOT is_generated OR list_has_any(versions, [data, set_name]))
		) AS has_training_data,
		set_name IN (SELECT unnest(overlapping) FROM compared) AS is_overlapping
	FROM classified
), checked AS (
	-- reason says why the set is not held out from the model. It is NULL if the set is held out.
	SELECT *, CASE
		WHEN has_training_data THEN 'it contains training data'
		WHEN set_name IN (SELECT like_dataset FROM tilted) THEN 'its images steered the samples'
		WHEN is_overlapping THEN 'it shares examples with data that trained or steered a model'
		ELSE (
			SELECT 'campaign ' || min(campaign) || ' learns from it'
			FROM steering
			WHERE steering_set = set_name AND (
				NOT is_generated
				OR decided_at <= first_post AND (eval_set = set_name OR list_has_any(versions, [eval_set, set_name]))
			)
		)
	END AS reason,
	set_name IN (SELECT steering_set FROM steering UNION SELECT steering_set FROM will_steer) AS steers
	FROM trained
), candidates AS (
	-- Each model's own set counts twice: under its name, and as a part of one candidate that joins all own sets.
	SELECT *, false AS own FROM checked
	UNION ALL
	SELECT *, true FROM checked WHERE is_own
)
SELECT
	arg_max(set_name, model) AS name,
	own,
	max(reason) AS used,
	bool_or(steers) AS steers,
	coalesce(bool_or(has_training_data OR is_overlapping), false) AS is_trained_on,
	CASE WHEN bool_and(is_real) THEN 'real' WHEN bool_or(has_real) THEN 'mixed' ELSE 'synthetic' END AS origin,
	max(outcomes) AS rows,
	bool_or(anonymous > 0) AS has_counts,
	bool_or(summaries > 0) AS has_summaries,
	bool_or(summaries = outcomes) AS only_summaries,
	list(model) AS models,
	count(*) = len($models) AND if(own, bool_or(is_requested), bool_and(is_requested)) AS eligible,
	if(
		NOT bool_or(is_generated) AND list_unique(flatten(list(versions))) > 1,
		list_reduce(list(versions), lambda a, b: list_intersect(a, b)),
		[]
	) AS shared_versions
FROM candidates
GROUP BY own, if(own, '', set_name)
ORDER BY used IS NOT NULL, bool_and(from_target) DESC, bool_and(is_real) DESC, min(outcomes) DESC, own,
	name <> 'held-out', name
