-- name: licences_of_space(space, owner)
-- The current licences of the assets that any version of a space has listed.
SELECT DISTINCT license
FROM main.space_assets
JOIN main._asset_licences($owner) USING (name, digest)
WHERE space = $space

-- name: samples_with_licences(schema, campaign, samples, licences, owner)
-- One of some samples of a campaign that contains an asset with one of some licences.
-- example: samples = ['digest']
-- example: licences = ['MIT']
SELECT sample, name, license
FROM "$schema".sample_assets
JOIN main._asset_licences($owner) USING (name, digest)
WHERE campaign = $campaign AND sample IN {samples} AND license IN {licences}
ORDER BY sample, name
LIMIT 1
