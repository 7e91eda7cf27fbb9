-- name: campaign_models(evaluated_on, set_suffix, on_named_set, learned_from)
-- The rule of loop.JudgedModel, over two tables with the columns of evaluated_on and learned_from. The result has one
-- row per campaign, learn_from entry, model version that the campaign is judged by, and evaluation set of that version.
-- Outranked trials are listed too, but have no age, and none of their sets counts.
-- example: evaluated_on = main.evaluated_on
-- example: on_named_set = evaluations.eval_set = entries.eval_set
-- example: learned_from = main.learned_from
WITH evaluations AS (
	-- Find the campaign that generated each evaluation set. set_owner is NULL for other sets, such as real data.
	SELECT posted.*, campaigns.campaign AS set_owner
	FROM {evaluated_on} posted
	LEFT JOIN (SELECT DISTINCT campaign FROM main.rounds) campaigns
		ON campaigns.campaign || $set_suffix = split_part(posted.eval_set, '@', 1)
), candidates AS (
	-- Pair each learn_from entry with every evaluation of its model line.
	SELECT
		entries.*,
		model_version,
		evaluations.eval_set AS evaluated_set,
		set_owner,
		first_post,
		-- The entry names the evaluation's set.
		entries.eval_set <> '' AND {on_named_set} AS requested,
		-- The set is the campaign's own, or it is another campaign's and requested.
		coalesce(set_owner = campaign OR requested AND set_owner IS NOT NULL, false) AS on_campaign_set
	FROM {learned_from} entries
	JOIN evaluations USING (space, model_line)
), claims AS (
	-- Compute each campaign's claim to each version.
	SELECT
		campaign,
		space,
		model_line,
		model_version,
		bool_or(on_campaign_set) AS by_evaluation,
		bool_or(on_campaign_set AND set_owner <> campaign) AS by_request,
		-- The length of the campaign's name if the version is named after the campaign, as night.3 is after night.
		CASE
			WHEN regexp_matches(substr(model_version, length(campaign) + 1), '^($|[^0-9A-Za-z])')
				AND starts_with(model_version, campaign)
			THEN length(campaign)
			ELSE 0
		END AS name_length
	FROM candidates
	GROUP BY ALL
), assignments AS (
	-- Assign each version to the campaigns with the strongest claim: an evaluation beats a name, and a longer name
	-- beats a shorter one. If no campaign has a claim, all tie. A claim by request always succeeds.
	SELECT claims.*
	FROM claims
	JOIN (
		-- A window would cost more, since each version is a partition.
		SELECT space, model_line, model_version, max((by_evaluation, name_length)) AS strongest
		FROM claims
		GROUP BY ALL
	) USING (space, model_line, model_version)
	WHERE by_request OR (by_evaluation, name_length) = strongest
), assigned AS (
	-- Keep the candidates of assigned versions.
	SELECT
		campaign,
		entry,
		space,
		model_line,
		model_version,
		evaluated_set AS eval_set,
		task,
		metric,
		better,
		threshold,
		-- A set counts if the entry names it. If the entry names no set, every set counts except those of other
		-- campaigns.
		CASE WHEN candidates.eval_set = '' THEN set_owner IS NULL OR set_owner = campaign ELSE requested END
			AND outranked IS NOT TRUE AS counts,
		coalesce(set_owner, campaign) AS made,
		first_post,
		-- Without a record, a model belongs to the round whose evaluation set it has.
		coalesce(trained_round, CASE WHEN set_owner = campaign THEN try_cast(split_part(evaluated_set, '@', 2) AS INTEGER) END)
			AS trained_round,
		training_parameters,
		outranked
	FROM candidates
	JOIN assignments USING (campaign, space, model_line, model_version)
	LEFT JOIN main._trials USING (campaign, model_line, model_version)
), ages AS (
	-- Number each campaign's versions from the newest, which has age 0, by the time of their first outcome that counts.
	SELECT
		campaign,
		model_line,
		model_version,
		row_number() OVER (
			PARTITION BY campaign, model_line
			ORDER BY min(first_post) FILTER (counts) DESC NULLS LAST, model_version DESC
		) - 1 AS age
	FROM assigned
	WHERE outranked IS NOT TRUE
	GROUP BY campaign, model_line, model_version
)
SELECT assigned.* EXCLUDE (outranked), age
FROM assigned
LEFT JOIN ages USING (campaign, model_line, model_version)

-- name: create_examined(schema, lower, metric_value, counted_sources, is_not_withdrawn, outcome_columns, space)
-- The outcomes of all of a campaign's models. An outcome has failed if the metric of the learn_from entry is beyond its
-- threshold or, without a threshold, if it is not correct.
-- example: metric_value = outcomes.iou
-- example: counted_sources = ('target')
-- example: is_not_withdrawn = true
-- example: outcome_columns = outcomes.weather
-- setup: DROP VIEW s.examined
CREATE VIEW "$schema".examined AS
SELECT
	models.campaign,
	models.entry,
	models.age,
	models.made,
	models.trained_round,
	models.training_parameters,
	CASE
		WHEN models.threshold IS NULL THEN NOT outcomes.correct
		WHEN models.better = $lower THEN {metric_value} > models.threshold
		ELSE {metric_value} < models.threshold
	END AS failed,
	models.counts AND outcomes._source IN {counted_sources} AND {is_not_withdrawn} AS counts,
	{outcome_columns}
FROM "$schema".outcomes
JOIN main._campaign_trials models
	ON models.model_line = outcomes.model_line
	AND models.model_version = outcomes.model_version
	AND models.eval_set = coalesce(outcomes.eval_set, '')
WHERE models.space = $space
	-- Omit outcomes of another task, or without a value of the entry's metric.
	AND (models.task = '' OR models.task = outcomes._task)
	AND (models.metric = '' OR {metric_value} IS NOT NULL)
	AND (outcomes.correct IS NOT NULL OR models.threshold IS NOT NULL)

-- name: create_judged(schema)
-- The outcomes that count for a campaign.
-- setup: DROP VIEW s.judged
CREATE VIEW "$schema".judged AS
SELECT * EXCLUDE (counts)
FROM "$schema".examined
WHERE counts

-- name: record_evaluations(schema)
-- Adds a space's model versions and evaluation sets, from the outcomes that were added at a sequence or later.
INSERT INTO evaluated_on
SELECT ?, model_line, model_version, coalesce(eval_set, ''), min(posted_at)
FROM "$schema".outcomes
WHERE _reference >= ?::UBIGINT
GROUP BY ALL
ON CONFLICT DO UPDATE SET first_post = least(first_post, excluded.first_post)

-- name: judged_models(sealed_rows, campaign, entries, space, no_set, campaign_models)
-- One row for each model version that a campaign is judged by. An evaluation set is usable unless another campaign
-- generated it. The view campaign_models cannot answer this, so the query applies the same rule to two adjusted inputs.
-- example: sealed_rows = ('net', '1')
-- example: entries = VALUES ('night', 0, 's', 'net', '', '', '', '', NULL::DOUBLE)
WITH sealed(model_line, model_version) AS (
	VALUES {sealed_rows}
), current_entries AS (
	-- No round may have stored the campaign's current entries yet.
	SELECT * FROM main.learned_from WHERE campaign <> $campaign
	UNION ALL
	{entries}
), sealed_evaluations AS (
	SELECT *
	FROM main.evaluated_on
	SEMI JOIN sealed USING (model_line, model_version)

	UNION ALL

	-- A sealed version without outcomes gets an evaluation on the empty set.
	SELECT $space, model_line, model_version, '', NULL
	FROM sealed
	ANTI JOIN main.evaluated_on USING (model_line, model_version)
)
SELECT
	model_line,
	model_version AS version,
	bool_and(made = campaign) AS all_sets_usable,
	list_distinct(
		list(CASE eval_set WHEN '' THEN $no_set ELSE split_part(eval_set, '@', 1) END) FILTER (made = campaign)
	)::VARCHAR[] AS usable_sets
FROM ({campaign_models})
WHERE campaign = $campaign
GROUP BY ALL
ORDER BY ALL
