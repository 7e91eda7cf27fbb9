-- setup: COPY (SELECT 'cup' AS name) TO 'list.json'
-- example: list = read_json('list.json', columns = {name: 'VARCHAR', digest: 'VARCHAR'})

-- name: create_assets
-- setup: DROP VIEW assets
CREATE VIEW assets AS
SELECT
	* EXCLUDE (replaced, _content, _thumbnail),
	_thumbnail IS NOT NULL AS thumbnail,
	digest IN (SELECT digest FROM main.asset_withdrawals) AS withdrawn
FROM main.asset_versions
WHERE NOT replaced

-- name: create_asset_licences
-- The licence of each asset, for the spaces of an owner. If several owners have imported an asset, that owner's private
-- description counts, and then the public one.
-- setup: DROP MACRO TABLE _asset_licences
CREATE MACRO _asset_licences(_owner) AS TABLE
SELECT name, digest, license
FROM main.asset_versions
QUALIFY row_number() OVER (
	PARTITION BY name, digest
	ORDER BY CASE WHEN visibility IS DISTINCT FROM 'private' THEN 1 WHEN owner = _owner THEN 0 ELSE 2 END, owner
) = 1

-- name: create_sample_assets(schema)
-- A sample stores its assets as slots in the asset list of its round's space version (C37).
-- setup: DROP VIEW s.sample_assets
CREATE VIEW "$schema".sample_assets AS
SELECT drawn.* EXCLUDE (_slot), listed.factor, listed.name, listed.digest
FROM (
	SELECT digest AS sample, campaign, round, split, component, "index", attempt, unnest(_assets) AS _slot
	FROM "$schema".samples
) drawn
JOIN main.rounds USING (campaign, round)
JOIN main.space_assets listed
	ON listed.space = rounds.space AND listed.version = rounds.space_version AND listed._slot = drawn._slot

-- name: insert_withdrawals
-- One row for each digest of a withdrawal, unless the asset is private to readers of another file.
INSERT INTO asset_withdrawals
SELECT digest, $2, nullif($3, ''), nullif($4, ''), make_timestamptz($5::BIGINT)
FROM (SELECT unnest($1::VARCHAR[]) AS digest)
WHERE digest IN (SELECT digest FROM asset_versions)

-- name: has_names_of_import(owner, private_to)
-- The assets whose names an import takes. A private import takes those of its owner's private assets. A public one takes
-- those of the public assets too.
-- within: FROM asset_versions WHERE {}
CASE WHEN visibility = 'private' THEN owner = $owner ELSE $private_to = '' END

-- name: may_change_visibility(owner)
-- The assets whose visibility an owner may change, by importing their content again.
-- within: FROM asset_versions WHERE {}
(visibility IS NULL OR owner = $owner)

-- name: is_visible_asset(owners)
-- within: FROM assets WHERE {}
-- example: owners = ['vision']
(visibility IS DISTINCT FROM 'private' OR list_contains($owners, owner))

-- name: delete_reimported_assets(list, condition)
-- Deletes the old description of content that is imported again.
-- example: condition = {may_change_visibility}
DELETE FROM asset_versions stored
USING (SELECT name, digest FROM {list}) imported
WHERE stored.name = imported.name AND stored.digest = imported.digest AND ({condition})

-- name: mark_replaced_assets(list, condition)
-- Marks the other contents of the imported names.
-- example: condition = {has_names_of_import}
UPDATE asset_versions
SET replaced = true
WHERE NOT replaced AND name IN (SELECT name FROM {list}) AND {condition}

-- name: insert_space_assets
-- Inserts the list at path $1 as the assets of version $3 of space $2.
-- example: 1 = 'list.json'
INSERT INTO space_assets
SELECT $2, $3, factor, name, digest, slot
FROM read_json(
	$1,
	format = 'newline_delimited',
	columns = {factor: 'VARCHAR', name: 'VARCHAR', digest: 'VARCHAR', slot: 'INTEGER'}
)

-- name: digest_is_listed
-- within: FROM asset_versions WHERE {}
digest IN (SELECT unnest(?::VARCHAR[]))

-- name: stored_assets(condition)
-- example: condition = {digest_is_listed}
SELECT
	name,
	digest,
	license,
	coalesce(attribution, '') AS attribution,
	coalesce(source, '') AS source,
	_content.*,
	coalesce(_thumbnail."offset", 0) AS thumbnail_offset,
	coalesce(_thumbnail.length, 0) AS thumbnail_length,
	CASE WHEN visibility = 'private' THEN owner ELSE '' END AS private_to
FROM asset_versions
WHERE {condition}
ORDER BY name, digest, private_to

-- name: matching_assets(condition)
-- example: condition = true
SELECT * EXCLUDE (_fingerprint, imported_at)
FROM assets
WHERE {condition}

-- name: asset_page(matching_assets, limit, offset)
-- One page of assets, as a JSON list.
SELECT to_json(coalesce(list(page ORDER BY name, visibility, owner), []))::VARCHAR
FROM ({matching_assets} ORDER BY name, visibility, owner LIMIT $limit OFFSET $offset) page

-- name: samples_containing(kept_samples, schema)
-- The samples that contain any of the assets $1, in campaign $2 or, if that is empty, in any campaign.
{kept_samples}
SEMI JOIN (
	FROM "$schema".sample_assets
	WHERE digest IN (SELECT unnest($1::VARCHAR[])) AND $2::VARCHAR IN ('', campaign)
) USING (campaign, round, split, component, "index")
