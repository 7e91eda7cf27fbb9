-- name: exams(schema, campaign, limit)
-- The evaluation sets of a campaign's models, without their versions. Those on which its 30 newest models have the most
-- outcomes come first.
WITH sets AS (
	FROM main.campaign_models WHERE campaign = $campaign AND entry = 0 AND eval_set <> ''
), recent AS (
	SELECT model_line, model_version, eval_set, _task, count(*) AS outcomes, count(correct) AS judged
	FROM "$schema".outcomes
	WHERE posted_at >= (SELECT min(first_post) FROM sets WHERE age < 30)
	GROUP BY ALL
)
SELECT split_part(eval_set, '@', 1) AS exam
FROM sets
LEFT JOIN recent USING (model_line, model_version, eval_set)
WHERE outcomes IS NULL OR (task IN ('', _task) AND (judged > 0 OR threshold IS NOT NULL))
GROUP BY ALL
ORDER BY sum(outcomes) DESC NULLS LAST, exam
LIMIT $limit
