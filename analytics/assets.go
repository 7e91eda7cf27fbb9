package analytics

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/sqlfile"
	"hone/loop"
)

// This file has the tables and reads of the asset catalogue. An asset is a file that generators use, such as a 3D model
// or a font. An import gives a name new content, and a withdrawal keeps an asset out of later versions of spaces.

// assetColumns describe an asset, in asset_versions and in the view assets.
var assetColumns = []sqlColumn{
	varcharColumn("name", "The asset's name."),
	varcharColumn("digest", "The SHA-256 of its file or, if it has several, of a tar of them."),
	varcharColumn("kind", "model, environment, image, font, audio, text, checkpoint or file."),
	varcharColumn("format", "The file format, such as glb."),
	varcharColumn("file", "The file that generators open."),
	integerColumn("files", "The number of files, including those that it refers to."),
	bigintColumn("bytes", "The size of its content."),
	textListColumn("tags", "Its tags: 'glass' IN tags.").from("coalesce(tags, [])"),
	textMapColumn("attributes",
		"What the import was told and has measured: attributes['material'], attributes['extent']::DOUBLE.").
		from("coalesce(attributes, MAP {})"),
	varcharColumn("source", "Where it came from; NULL if unknown."),
	varcharColumn("license", "Its licence, as an SPDX expression."),
	varcharColumn("attribution", "The credit that exports carry; NULL without one."),
	varcharColumn("owner", "The owner of the token that imported it; NULL without one.").from("nullif($3::VARCHAR, '')"),
	varcharColumn("visibility",
		"private to its owner, or public. NULL if it was imported before version 0.9, and every token can read it.").
		from("nullif($4::VARCHAR, '')"),
	timestampColumn("imported_at", "When it was imported.").from("make_timestamptz($2::BIGINT)"),
	{
		name:       "_fingerprint",
		sqlType:    "BLOB",
		selectExpr: "from_base64(fingerprint)",
		comment:    "Internal: what finds near duplicates of an image or a text.",
	},
}

// addressType is the SQL type of a loop.Address: a byte range of an object in the lake.
const addressType = `STRUCT(key VARCHAR, "offset" BIGINT, length BIGINT)`

var assetVersionsTable = sqlTable{
	name:    "asset_versions",
	comment: "Every content that an asset's name has had, with its latest description.",
	columns: slices.Concat(assetColumns, []sqlColumn{
		booleanColumn("replaced", "Whether a later import has given the name other content.").from("false"),
		{name: "_content", sqlType: addressType, selectExpr: "content", comment: "Internal: where the content lies."},
		{name: "_thumbnail", sqlType: addressType, selectExpr: "thumbnail", comment: "Internal: where the thumbnail lies."},
	}),
}

// assetTables are among the sharedTables.
var assetTables = []sqlTable{
	assetVersionsTable,
	{
		name:    "asset_withdrawals",
		comment: "The withdrawals of assets.",
		columns: []sqlColumn{
			assetDigestColumn,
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
			assetDigestColumn,
			integerColumn("_slot", "Internal: the asset's position in the version's list."),
		},
	},
}

var assetsView = sqlTable{
	name:    "assets",
	view:    true,
	comment: "The asset catalogue: one row per name among the public assets, and among each owner's private ones.",
	columns: slices.Concat(assetColumns, []sqlColumn{
		viewColumn("thumbnail", "Whether it has a thumbnail."),
		viewColumn("withdrawn", "Whether it is withdrawn. The queries of spaces leave such assets out."),
	}),
}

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
		viewColumn("digest", assetDigestColumn.comment),
	},
}

// applyAssets applies an import or a withdrawal.
func (b *batch) applyAssets(ctx context.Context, c *loop.Change) error {
	if w := c.Assets.Withdrawal; w != nil {
		return b.exec(ctx, queries.Text("insert_withdrawals"),
			digestStrings(w.Digests), w.Samples, w.Author, w.Reason, c.At)
	}

	// An import is a list in the lake, with one JSON object per asset. Build the read_json call that parses it ($1 is
	// its path), and the mapping from its fields to the table's columns.
	// $2, $3 and $4 are the values of the columns imported_at, owner and visibility.
	var m columnMapping
	types := "content: " + literal(addressType) + ", thumbnail: " + literal(addressType) + ", fingerprint: 'VARCHAR'"
	for _, column := range assetVersionsTable.columns {
		m.add(column.name, cmp.Or(column.selectExpr, ident(column.name)))
		types += ", " + literal(column.name) + ": " + literal(column.sqlType)
	}

	list := "read_json($1, format = 'newline_delimited', columns = {" + types + "})"
	imported := c.Assets.Import
	visibility := imported.EffectiveVisibility()
	isReplaced := queries.Text("has_names_of_import", imported.Owner, imported.PrivateTo())
	isReimported := isReplaced
	if imported.Visibility != "" {
		isReimported += " OR " + queries.Text("may_change_visibility", imported.Owner)
	}

	return b.readList(ctx, &imported.List, func(path string) (int64, error) {
		if err := b.exec(ctx, queries.Text("delete_reimported_assets", list, isReimported), path); err != nil {
			return 0, err
		}
		if err := b.exec(ctx, queries.Text("mark_replaced_assets", list, isReplaced), path); err != nil {
			return 0, err
		}

		// An import that belongs in another file only removes the rows that it supersedes from this one.
		if !b.scope.holdsAssetsOf(imported.PrivateTo()) {
			return imported.List.Rows, nil
		}
		return rowsAffected(b.conn.ExecContext(ctx, m.insertSQL("asset_versions", list), path, c.At, imported.Owner, visibility))
	})
}

// insertSpaceAssets stores the asset list of a space's version.
func (b *batch) insertSpaceAssets(ctx context.Context, s *loop.Space) error {
	if s.Assets == nil {
		return nil
	}
	return b.readList(ctx, (*loop.Object)(s.Assets), func(path string) (int64, error) {
		return rowsAffected(b.conn.ExecContext(ctx, queries.Text("insert_space_assets"), path, s.Name, s.Version))
	})
}

// readList fetches a list of assets, and checks that insert adds a row for each line.
func (b *batch) readList(ctx context.Context, list *loop.Object, insert func(path string) (int64, error)) error {
	path, done, err := b.parts.Path(ctx, list.Key)
	if err != nil {
		return fmt.Errorf("list %s: %w", list.Key, err)
	}
	defer done()

	n, err := insert(path)
	if err != nil {
		return fmt.Errorf("list %s: %w", list.Key, err)
	}
	if n != list.Rows {
		return fmt.Errorf("list %s: %d assets, expected %d: %w", list.Key, n, list.Rows, errPart)
	}
	return nil
}

// Assets returns the name, licence, attribution, source and addresses of the assets with these digests, including
// replaced ones and every owner's private ones. Unknown digests are omitted.
func (v *View) Assets(
	ctx context.Context, digests []loop.Digest, atLeast uint64,
) (found []loop.StoredAsset, err error) {
	condition := queries.Text("digest_is_listed")
	var arg any = digestStrings(digests)
	if len(digests) == 1 { // the case of every download; a scan applies this filter without a join
		condition = "digest = ?"
		arg = digests[0].String()
	}

	type assetRow struct {
		loop.Asset
		loop.Address
		ThumbnailOffset, ThumbnailLength int64
		PrivateTo                        string
	}
	_, err = v.read(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, _ map[string]*layout) error {
		rows, err := sqlfile.Scan[assetRow](conn.QueryContext(ctx, queries.Text("stored_assets", condition), arg))
		for _, row := range rows {
			// The thumbnail lies in the same object as the content.
			thumbnail := loop.Address{Key: row.Key, Offset: row.ThumbnailOffset, Length: row.ThumbnailLength}
			found = append(found, loop.StoredAsset{
				Asset:     row.Asset,
				Content:   row.Address,
				Thumbnail: thumbnail,
				PrivateTo: row.PrivateTo,
			})
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("find assets: %w", err)
	}
	return found, nil
}

// AssetPage returns a page of the assets whose name, kind, licence, tags or attributes (as NAME=VALUE) contain every
// word of the search, in any case.
func (v *View) AssetPage(ctx context.Context, q api.ListQuery, atLeast uint64) (page api.AssetPage, err error) {
	const searched = "concat_ws(' ', name, kind, license, tags::VARCHAR, attributes::VARCHAR)"
	condition := "true"
	if scope := v.scope(ctx); scope != nil {
		condition = queries.Text("is_visible_asset", scope.Owners)
	}
	var args []any
	for word := range strings.FieldsSeq(q.Search) {
		condition += " AND contains(lower(" + searched + "), lower(?))"
		args = append(args, word)
	}
	matching := queries.Text("matching_assets", condition)

	_, err = v.read(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, _ map[string]*layout) error {
		err := conn.QueryRowContext(ctx, queries.Text("count_rows", matching), args...).Scan(&page.Total)
		if err != nil {
			return err
		}

		var rows string
		err = conn.QueryRowContext(ctx, queries.Text("asset_page", matching, q.Limit, q.Offset), args...).Scan(&rows)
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
	err = v.readEachSpace(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		usesAssets := false
		for _, s := range l.versions {
			usesAssets = usesAssets || s.Assets != nil
		}
		if !usesAssets {
			return nil
		}

		query := queries.Text("samples_containing", l.keptQuery(), l.schema)
		args := []any{digestStrings(assets), campaign}
		var n int64
		if err := conn.QueryRowContext(ctx, queries.Text("count_rows", query), args...).Scan(&n); err != nil {
			return err
		}
		if n == 0 {
			return nil
		}
		total += n

		// Once the list is full, the limit is 0, and later spaces add only to the total.
		query += fmt.Sprintf(` ORDER BY campaign, round, split, component, "index" LIMIT %d`, limit-len(samples))
		return appendKept(ctx, conn, &samples, query, args...)
	})
	if err != nil {
		return nil, 0, fmt.Errorf("find the samples of assets: %w", err)
	}
	return samples, total, nil
}
