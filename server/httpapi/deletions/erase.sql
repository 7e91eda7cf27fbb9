-- example: condition = campaign = 'photos'

-- name: addresses(schema, table, condition)
-- Where the bytes of the matching samples or verdicts are stored.
-- example: table = verdicts
SELECT DISTINCT digest, pack AS key, "offset", _length, campaign, round, coalesce(component, 0) AS component, "index"
FROM "$schema"."$table"
WHERE {condition}
ORDER BY ALL

-- name: hasDigest(prefixes, column, digests)
-- The condition that a row has one of some digests. In this form, DuckDB filters by _digest while it scans, and
-- decompresses only the digests of the remaining rows.
-- within: FROM s.samples WHERE {}
-- example: prefixes = 1, 2
-- example: column = digest
-- example: digests = 'a', 'b'
_digest IN (FROM (SELECT unnest([{prefixes}]::UBIGINT[]) AS _prefix) WHERE _prefix IS NOT NULL)
	AND {column} || '' IN ({digests})

-- name: isMatchingAttempt(attempts, condition)
-- The condition that a row is one of the attempts that match a user's condition. The reference of its part and its
-- number there identify a row.
-- within: FROM s.verdicts WHERE {}
(_reference << 32) + _row IN (
	SELECT (_reference << 32) + _row
	FROM ({attempts}) samples
	WHERE (
		{condition}
	)
)

-- name: rejectingCampaigns(schema, condition)
-- The campaigns that have a matching verdict.
SELECT DISTINCT campaign
FROM "$schema".verdicts
WHERE (
	{condition}
)
ORDER BY campaign

-- name: importedFiles(schema)
-- A space's imported samples, each with its example's file name without the extension, alone and with its folder.
-- The versions of a dataset of answers share their samples, which are listed once.
SELECT DISTINCT digest, pack, "offset", _length, campaign, example,
	regexp_extract(example, '([^/.]*)[^/]*$', 1) AS alone,
	regexp_extract(example, '(([^/]*/)?[^/.]*)[^/]*$', 1) AS with_folder
FROM "$schema".samples
WHERE example IS NOT NULL

-- name: possibleCopies(files, is_erased, reduced_digests, sizes)
-- The samples that may have the image of an erased one. Those with its file name, or with the digest of its reduced
-- copy, are named. If a file name is very common, as where each folder has an image.png, the folder's name must be equal
-- too. The others are the 5,000 samples that exceed the image's size least, by at most 64 KiB of labels. Other examples
-- of an erased sample's own dataset are separate records, and are left out.
-- example: files = {importedFiles}
-- example: is_erased = digest = ''
-- example: reduced_digests = NULL
-- example: sizes = 1
WITH files AS (
	SELECT *, if(count(*) OVER (PARTITION BY alone) <= 1000, alone, with_folder) AS file_name
	FROM ({files})
), erased AS (
	FROM files WHERE {is_erased}
)
SELECT digest, pack AS key, "offset", _length, campaign AS dataset, example,
	example IN (SELECT example FROM erased) AS same_example,
	file_name IN (SELECT file_name FROM erased) OR (digest IN ({reduced_digests})) IS TRUE AS named
FROM files
ASOF LEFT JOIN (SELECT unnest([{sizes}]) AS size) ON _length >= size
WHERE digest NOT IN (SELECT digest FROM erased)
	AND (same_example OR campaign NOT IN (SELECT campaign FROM erased))
	AND (named OR _length - size <= 65536)
QUALIFY row_number() OVER (PARTITION BY named ORDER BY _length - size, digest) <= 5000 OR named
