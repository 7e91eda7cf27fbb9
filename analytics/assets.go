//go:build duckdb_arrow && cgo

package analytics

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/loop"
)

// assetColumns describe an asset, in asset_versions and in the view assets.
var assetColumns = []sqlColumn{
	varcharColumn("name", "The asset's name."),
	varcharColumn("digest", "The SHA-256 of its file or, if it has several, of a tar of them."),
	varcharColumn("kind", "model, environment, image, font, audio, text, checkpoint or file."),
	varcharColumn("format", "The file format, such as glb."),
	varcharColumn("file", "The file that generators open."),
	integerColumn("files", "The number of files, including those that it refers to."),
	bigintColumn("bytes", "The size of its content."),
	{name: "tags", kind: "VARCHAR[]", source: "coalesce(tags, [])", comment: "Its tags: 'glass' IN tags."},
	{
		name:    "attributes",
		kind:    "MAP(VARCHAR, VARCHAR)",
		source:  "coalesce(attributes, MAP {})",
		comment: "What the import was told and has measured: attributes['material'], attributes['extent']::DOUBLE.",
	},
	varcharColumn("source", "Where it came from; NULL if unknown."),
	varcharColumn("license", "Its licence, as an SPDX expression."),
	varcharColumn("attribution", "The credit that exports carry; NULL without one."),
	timestampColumn("imported_at", "When it was imported.").from("make_timestamptz($2::BIGINT)"),
	{
		name:    "_fingerprint",
		kind:    "BLOB",
		source:  "from_base64(fingerprint)",
		comment: "Internal: what finds near duplicates of an image or a text.",
	},
}

const addressType = `STRUCT(key VARCHAR, "offset" BIGINT, length BIGINT)`

var assetVersionsTable = sqlTable{
	name:    "asset_versions",
	comment: "Every content that an asset's name has had, with its latest description.",
	columns: slices.Concat(assetColumns, []sqlColumn{
		booleanColumn("replaced", "Whether a later import has given the name other content.").from("false"),
		{name: "_content", kind: addressType, source: "content", comment: "Internal: where the content lies."},
		{name: "_thumbnail", kind: addressType, source: "thumbnail", comment: "Internal: where the thumbnail lies."},
	}),
}

// assetTables are among the sharedTables.
var assetTables = []sqlTable{
	assetVersionsTable,
	{
		name:    "asset_withdrawals",
		comment: "The withdrawals of assets.",
		columns: []sqlColumn{
			varcharColumn("digest", "The asset's digest."),
			booleanColumn("samples", "Whether its samples were withdrawn too."),
			varcharColumn("author", "Who withdrew it."),
			varcharColumn("reason", "The reason."),
			timestampColumn("withdrawn_at", "When it was withdrawn."),
		},
	},
	{
		name:    "space_assets",
		comment: "The assets that each version of a space draws from: the frozen results of its queries.",
		columns: []sqlColumn{
			spaceNameColumn,
			versionColumn,
			varcharColumn("factor", "The factor that draws the asset."),
			varcharColumn("name", "The asset's name."),
			varcharColumn("digest", "The asset's digest."),
			integerColumn("_slot", "Internal: the asset's position in the version's list."),
		},
	},
}

var assetsView = sqlTable{
	name:    "assets",
	view:    true,
	comment: "The asset catalogue: one row per name.",
	columns: slices.Concat(assetColumns, []sqlColumn{
		viewColumn("thumbnail", "Whether it has a thumbnail."),
		viewColumn("withdrawn", "Whether it is withdrawn. The queries of spaces leave such assets out."),
	}),
}

const createAssetsView = `CREATE VIEW assets AS SELECT * EXCLUDE (replaced, _content, _thumbnail), _thumbnail IS NOT NULL AS thumbnail,
	digest IN (SELECT digest FROM main.asset_withdrawals) AS withdrawn FROM main.asset_versions WHERE NOT replaced`

// sampleAssetsView is in the schema of each space.
var sampleAssetsView = sqlTable{
	name:    "sample_assets",
	view:    true,
	comment: "The assets of each committed sample: one row per sample and factor that draws assets.",
	columns: []sqlColumn{
		viewColumn("sample", "The sample's digest."),
		campaignColumn, roundColumn, splitColumn, componentColumn, indexColumn,
		viewColumn("attempt", "The number of earlier attempts at this index."),
		viewColumn("factor", "The factor that drew the asset."),
		viewColumn("name", "The asset's name. With digest, it joins asset_versions."),
		viewColumn("digest", "The asset's digest."),
	},
}

// sampleAssetsDDL returns the statement that creates the view sample_assets (C37).
func (l *layout) sampleAssetsDDL() string {
	return fmt.Sprintf(`CREATE VIEW %s AS SELECT s.* EXCLUDE (_slot), a.factor, a.name, a.digest
FROM (SELECT digest AS sample, campaign, round, split, component, "index", attempt, unnest(_assets) AS _slot FROM %s) s
JOIN main.rounds r USING (campaign, round)
JOIN main.space_assets a ON a.space = r.space AND a.version = r.space_version AND a._slot = s._slot`,
		l.table(sampleAssetsView.name), l.table("samples"))
}

// applyAssets applies an import or a withdrawal.
func (b *batch) applyAssets(ctx context.Context, c *loop.Change) error {
	if w := c.Assets.Withdrawal; w != nil {
		return b.exec(ctx,
			`INSERT INTO asset_withdrawals SELECT unnest(?::VARCHAR[]), ?, nullif(?, ''), nullif(?, ''), make_timestamptz(?::BIGINT)`,
			digestStrings(w.Digests), w.Samples, w.Author, w.Reason, c.At)
	}

	// An import is a list in the lake, with one JSON object per asset. Build the read_json call that parses it ($1 is
	// its path), and the mapping from its fields to the table's columns.
	var m columnMapping
	types := "content: " + literal(addressType) + ", thumbnail: " + literal(addressType) + ", fingerprint: 'VARCHAR'"
	for _, column := range assetVersionsTable.columns {
		if column.source == "" {
			column.source = ident(column.name)
		}
		m.add(column.name, column.source)
		types += ", " + literal(column.name) + ": " + literal(column.kind)
	}

	list := "read_json($1, format = 'newline_delimited', columns = {" + types + "})"
	return b.readList(ctx, &c.Assets.Import.List, func(path string) (sql.Result, error) {
		// Drop the old description of content that is imported again, mark the other contents of these names as
		// replaced, and insert the list.
		err := b.exec(ctx,
			`DELETE FROM asset_versions v USING `+list+` n WHERE v.name = n.name AND v.digest = n.digest`, path)
		if err != nil {
			return nil, err
		}

		if err := b.exec(ctx,
			`UPDATE asset_versions SET replaced = true WHERE NOT replaced AND name IN (SELECT name FROM `+list+`)`,
			path); err != nil {
			return nil, err
		}
		return b.conn.ExecContext(ctx,
			"INSERT INTO asset_versions("+m.columns()+") SELECT "+m.expressions()+" FROM "+list, path, c.At)
	})
}

// insertSpaceAssets stores the asset list of a space's version.
func (b *batch) insertSpaceAssets(ctx context.Context, s *loop.Space) error {
	if s.Assets == nil {
		return nil
	}
	return b.readList(ctx, (*loop.Object)(s.Assets), func(path string) (sql.Result, error) {
		return b.conn.ExecContext(ctx,
			`INSERT INTO space_assets SELECT $2, $3, factor, name, digest, slot FROM read_json($1, format = 'newline_delimited',
			columns = {factor: 'VARCHAR', name: 'VARCHAR', digest: 'VARCHAR', slot: 'INTEGER'})`,
			path, s.Name, s.Version)
	})
}

// readList fetches a list of assets, and checks that insert adds a row for each line.
func (b *batch) readList(ctx context.Context, list *loop.Object, insert func(path string) (sql.Result, error)) error {
	path, done, err := b.parts.Path(ctx, list.Key)
	if err != nil {
		return fmt.Errorf("list %s: %w", list.Key, err)
	}
	defer done()

	result, err := insert(path)
	if err != nil {
		return fmt.Errorf("list %s: %w", list.Key, err)
	}
	if n, err := result.RowsAffected(); err != nil || n != list.Rows {
		return fmt.Errorf("list %s: %d assets, expected %d: %w", list.Key, n, list.Rows, errors.Join(errPart, err))
	}
	return nil
}

// Assets returns the name, licence, attribution, source and addresses of the assets with these digests, including
// replaced ones. Unknown digests are omitted.
func (v *View) Assets(
	ctx context.Context, digests []loop.Digest, atLeast uint64,
) (found []loop.StoredAsset, err error) {
	where := "IN (SELECT unnest(?::VARCHAR[]))"
	arg := any(digestStrings(digests))
	if len(digests) == 1 { // the case of every download; a scan applies this filter without a join
		where = "= ?"
		arg = digests[0].String()
	}

	_, err = v.read(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, _ map[string]*layout) error {
		found = nil
		return eachRow(ctx, conn,
			`SELECT name, digest, license, coalesce(attribution, ''), coalesce(source, ''), _content.key, _content."offset", _content.length,
			coalesce(_thumbnail."offset", 0), coalesce(_thumbnail.length, 0) FROM asset_versions WHERE digest `+where+
				` ORDER BY name, digest`, []any{arg}, func(rows *sql.Rows) error {
				var a loop.StoredAsset
				var digest string
				if err := rows.Scan(&a.Name, &digest, &a.License, &a.Attribution, &a.Source, &a.Content.Key,
					&a.Content.Offset, &a.Content.Length, &a.Thumbnail.Offset, &a.Thumbnail.Length); err != nil {
					return err
				}
				a.Digest, err = loop.ParseDigest(digest)
				a.Thumbnail.Key = a.Content.Key
				found = append(found, a)
				return err
			})
	})
	if err != nil {
		return nil, fmt.Errorf("find assets: %w", err)
	}
	return found, nil
}

// AssetPage returns a page of the assets whose name, kind, licence, tags or attributes (as NAME=VALUE) contain every
// word of the search, in any case.
func (v *View) AssetPage(ctx context.Context, q api.ListQuery, atLeast uint64) (page api.AssetPage, err error) {
	from := " FROM assets WHERE true"
	args := []any{}
	for word := range strings.FieldsSeq(q.Search) {
		from = from +
			" AND contains(lower(concat_ws(' ', name, kind, license, tags::VARCHAR, attributes::VARCHAR)), lower(?))"
		args = append(args, word)
	}

	_, err = v.read(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, _ map[string]*layout) error {
		var rows string
		if err := conn.QueryRowContext(ctx, "SELECT count(*)"+from, args...).Scan(&page.Total); err != nil {
			return err
		}

		err := conn.QueryRowContext(ctx, fmt.Sprintf(`SELECT to_json(coalesce(list(a ORDER BY name), []))::VARCHAR
			FROM (SELECT * EXCLUDE (_fingerprint, imported_at)%s ORDER BY name LIMIT %d OFFSET %d) a`,
			from, q.Limit, q.Offset), args...).Scan(&rows)
		if err != nil {
			return err
		}
		return json.Unmarshal([]byte(rows), &page.Assets)
	})
	if err != nil {
		return page, fmt.Errorf("list assets: %w", err)
	}
	return page, nil
}

// SamplesContaining returns the first limit committed samples that contain any of the assets, and the number of all. An
// empty campaign stands for all campaigns.
func (v *View) SamplesContaining(
	ctx context.Context, assets []loop.Digest, campaign string, limit int, atLeast uint64,
) (samples []loop.KeptSample, total int64, err error) {
	_, err = v.read(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, spaces map[string]*layout) error {
		samples = nil
		total = 0
		for _, l := range sortedLayouts(spaces) {
			usesAssets := false
			for _, s := range l.versions {
				usesAssets = usesAssets || s.Assets != nil
			}

			if !usesAssets {
				continue
			}

			join := ` SEMI JOIN (SELECT * FROM ` + l.table(sampleAssetsView.name) +
				` WHERE digest IN (SELECT unnest($1::VARCHAR[])) AND $2::VARCHAR IN ('', campaign)) a
				USING (campaign, round, split, component, "index")`
			var n int64
			if err := conn.QueryRowContext(ctx,
				"SELECT count(*) FROM "+l.table("samples")+join, digestStrings(assets), campaign).Scan(&n); err != nil {
				return err
			}

			total += n
			if n == 0 {
				continue
			}

			if err := eachRow(ctx, conn, selectKept(l)+join+
				fmt.Sprintf(` ORDER BY campaign, round, split, component, "index" LIMIT %d`, limit-len(samples)),
				[]any{digestStrings(assets), campaign}, appendKept(&samples)); err != nil {
				return err
			}
		}

		return nil
	})
	if err != nil {
		return nil, 0, fmt.Errorf("find the samples of assets: %w", err)
	}
	return samples, total, nil
}
