-- setup: CREATE TEMP TABLE evals (id VARCHAR, loss DOUBLE, tags VARCHAR[])
-- example: relation = evals

-- name: commonTags(tags, relation, limit)
-- The tags of a list column, by the number of rows that have them.
-- example: tags = tags
SELECT tag
FROM (SELECT unnest(list_distinct({tags})) AS tag FROM {relation})
WHERE tag <> ''
GROUP BY tag
ORDER BY count(*) DESC, tag
LIMIT $limit
