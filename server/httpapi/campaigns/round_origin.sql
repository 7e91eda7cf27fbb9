-- name: round_generators(campaign, round)
-- The releases that made a round's committed samples, in the order of their first commits.
SELECT generator
FROM main._tallies
WHERE campaign = $campaign AND round = $round AND kind = 'samples' AND generator IS NOT NULL
GROUP BY generator
HAVING sum(n) > 0
ORDER BY min(_sequence), generator
