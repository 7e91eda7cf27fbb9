-- name: exams(schema, campaign, limit)
-- The evaluation sets of a campaign's models, without their versions, the largest first.
SELECT split_part(eval_set, '@', 1) AS exam
FROM "$schema".examined
WHERE campaign = $campaign AND entry = 0 AND eval_set <> ''
GROUP BY ALL
ORDER BY count(*) DESC, exam
LIMIT $limit
