-- name: holds(worker)
-- A worker's last 20 holds, each with the number of doubtful samples from its generator.
SELECT
	held_at AS since,
	until,
	generator,
	concat_ws(': ', author, nullif(reason, '')) AS why,
	(
		SELECT count(*)
		FROM doubtful d
		WHERE d.worker = h.worker AND d.held_at = h.held_at AND starts_with(d.generator, h.generator || '@')
	) AS doubtful
FROM holds h
WHERE worker = $worker
ORDER BY held_at DESC
LIMIT 20
