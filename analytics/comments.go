package analytics

import (
	"context"
	"database/sql"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop"
)

// DuckDB takes about a millisecond per COMMENT statement, and a space has more than a hundred columns. Comments are
// therefore written lazily, when a query on the copy first needs them.

// wantsComments reports whether a query may read SQL comments, which DuckDB shows in its duckdb_* functions and in
// information_schema. A false positive only costs time.
func (s *statement) wantsComments() bool {
	text := strings.ToLower(s.text)
	return slices.ContainsFunc([]string{"duckdb_", "information_schema", "comment"}, func(word string) bool {
		return strings.Contains(text, word)
	})
}

// writeComments writes the comments of all tables, views and columns, unless the file already has the current ones.
func (s *store) writeComments(ctx context.Context) error {
	allTrials := campaignModelsView
	allTrials.name = campaignTrialsView
	allTrials.comment = "Internal: campaign_models, with the outranked trials."
	tables := append([]sqlTable{viewTable, campaignModelsView, allTrials, assetsView}, sharedTables...)
	for _, l := range lists.SortedValues(s.spaces) {
		tables = append(tables, l.tablesAndViews()...)
	}

	// The comment on _view, which is tables[0], ends in a checksum of all comments. If that comment is stored, all are.
	sum := crc32.NewIEEE()
	fmt.Fprint(sum, tables)
	tables[0].comment += fmt.Sprintf(" Its comments are %08x.", sum.Sum32())
	var stored sql.NullString
	if err := s.db.QueryRowContext(ctx, queries.Text("table_comment"), viewTable.name).Scan(&stored); err != nil {
		return err
	}
	if stored.String == tables[0].comment {
		return nil
	}

	return s.transact(ctx, func(conn *sql.Conn) error {
		for i := range tables {
			tables[i].view = tables[i].view || s.onlyViews // a union file has a view in place of each table
			if err := tables[i].commentOn(ctx, conn); err != nil {
				return fmt.Errorf("comment on %s: %w", tables[i].name, err)
			}
		}
		return nil
	})
}

// commentOn writes the comments of one table or view.
func (t *sqlTable) commentOn(ctx context.Context, conn execer) error {
	kind := "TABLE"
	if t.view {
		kind = "VIEW"
	}

	var s strings.Builder
	fmt.Fprintf(&s, "COMMENT ON %s %s IS %s;", kind, t.name, literal(t.comment))
	for i := range t.columns {
		fmt.Fprintf(&s, "COMMENT ON COLUMN %s.%s IS %s;",
			t.name, ident(t.columns[i].name), literal(t.columns[i].comment))
	}
	_, err := conn.ExecContext(ctx, s.String())
	return err
}

// tablesAndViews returns the tables and views of a space, with the names that they and their columns have in DuckDB.
func (l *layout) tablesAndViews() []sqlTable {
	var all []sqlTable
	for _, kind := range partKinds {
		t := *partTables[kind]
		t.columns = l.tableColumns(kind)
		all = append(all, t)
	}

	// These views have columns that depend on the space, so complete a copy of each definition.
	examined := examinedView
	judged := judgedView
	lineage := lineageView
	examined.columns = slices.Concat(examined.columns, l.outcomeColumnsAfter(examinedView.columns))
	judged.columns = slices.Concat(judged.columns, l.outcomeColumnsAfter(examinedView.columns))
	lineage.columns = l.lineageColumns()
	observations := observationsView
	observations.columns = slices.Concat(l.tableColumns(loop.ObservationParts), observationsView.columns)
	things := thingsView
	things.columns = slices.Concat(observations.columns, thingsView.columns)
	current := currentOutcomesView
	current.columns = l.tableColumns(loop.OutcomeParts)
	all = append(all, current, examined, judged, lineage, sampleAssetsView, observedView, driftView, things, gapsView,
		classMetricsView, epochsView, observations, periodsView, usesView)
	for i := range all {
		all[i].name = l.table(all[i].name)
	}
	return all
}
