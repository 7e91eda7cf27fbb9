-- name: named_examples(schema, lines, eval_set, dataset)
-- The examples in the outcomes of some model lines that have no sample, and that a dataset lacks. Those that the newest
-- model has failed on come first, and among them those that other models get right.
-- example: lines = ['m']
SELECT example AS name, max(label::VARCHAR) AS label, count(*) FILTER (NOT correct) > 0 AS is_failed
FROM "$schema".outcomes
WHERE list_contains($lines, model_line) AND eval_set = $eval_set AND sample IS NULL AND example IS NOT NULL
GROUP BY example
HAVING example NOT IN (SELECT example FROM "$schema".samples WHERE campaign = $dataset AND example IS NOT NULL)
ORDER BY max(posted_at) FILTER (NOT correct) DESC NULLS LAST, count(*) FILTER (NOT correct), example
LIMIT 10000

-- name: stored_examples(schema, dataset)
-- They are one row, because a result has at most 10,000.
SELECT list(example) AS names FROM "$schema".samples WHERE campaign = $dataset
