-- name: sample_blocks(all_samples)
-- example: all_samples = {no_rows}
SELECT
	campaign,
	digest,
	split,
	concat(campaign, '/', split, '/r', round, '/c', component, '/b', "index" // block::UBIGINT) AS block_id,
	("index" % block::UBIGINT)::INTEGER + 1 AS block_position
FROM ({all_samples}) samples
JOIN main.components USING (campaign, round, split, component)
WHERE block > 1 AND attempt = 0
