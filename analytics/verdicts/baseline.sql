-- name: baseline_samples(campaigns)
-- example: campaigns = 'c.before'
SELECT campaign, samples
FROM main.experiment_runs
WHERE campaign IN ({campaigns})
