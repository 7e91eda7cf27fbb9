package analytics

import (
	"context"
	"database/sql"
	"fmt"
	"slices"

	duckdb "github.com/duckdb/duckdb-go/v2"

	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
)

// Choosing the newest row of each example sorts all rows, although most examples have only one. So a copy lists the
// rows of the other examples when a query needs that, and the view then sorts only those. While the list is out of
// date, as always in the view's own file, all rows are sorted. Posts therefore pay nothing for the list.

// currentOutcomesView is in the schema of each space, and has the columns of outcomes.
var currentOutcomesView = sqlTable{
	name: "current_outcomes",
	view: true,
	comment: "The newest result of each example, from outcomes and corrections, whether or not its version is sealed. " +
		"A corrected result of a sealed version keeps its first posted_at.",
}

// Searching searchesPerRow rows for repeats costs about as much as inserting one.
const searchesPerRow = 10

var (
	repeatsTable = sqlTable{
		name:    "_repeats",
		comment: "Internal: the outcomes whose example has a repeated outcome, or objects of several jobs.",
		columns: []sqlColumn{
			spaceNameColumn,
			ubigintColumn("reference", "The outcome's _reference."),
			ubigintColumn("position", "Its _row."),
		},
	}
	repeatsSearchedTable = sqlTable{
		name:    "_repeats_searched",
		comment: "Internal: how far _repeats is complete.",
		columns: []sqlColumn{spaceNameColumn, ubigintColumn("reference", "The latest part that was searched.")},
	}
)

// currentQuery returns the current ones of some outcomes. The condition must select all rows of an example, or none.
func (l *layout) currentQuery(condition string) string {
	return l.newestOf(queries.Text("results_where", l.schema, condition))
}

func (l *layout) newestOf(results string) string {
	hasObjects := queries.Text("has_objects", l.schema, l.builtinName("object"))
	marked := l.markReplaced("FROM candidates WHERE " + hasObjects)
	return queries.Text("current_outcomes",
		results, hasObjects, marked, l.levelsSQL(), l.builtinName("object"), l.builtinName("first_posted_at"))
}

// markReplaced adds the column _is_replaced to some results, which must have all rows of an example, or none (C22).
func (l *layout) markReplaced(results string) string {
	return queries.Text("marked_results", results, l.levelsSQL(),
		l.builtinName("object"), l.builtinName("job"), loop.UnknownJob, l.builtinName("first_posted_at"))
}

func (l *layout) levelsSQL() string {
	return sqlList(lists.Map(l.columns, func(c column) string { return ident(c.levelColumn()) }))
}

// currentViewQuery returns the query of current_outcomes.
func (l *layout) currentViewQuery() string {
	isComplete := queries.Text("has_all_repeats", l.space, queries.Text("last_result", l.schema))
	listed := queries.Text("listed_repeats", l.space)
	newest := l.newestOf(queries.Text("competing_results", l.schema, isComplete, listed))
	return queries.Text("current_view", l.schema, isComplete, listed, l.builtinName("first_posted_at"), newest)
}

// wantsRepeats reports whether a query may read most of current_outcomes. One that selects versions or days sorts only
// their rows, which can be much cheaper than a first search of all. A wrong answer only costs time.
func (s *statement) wantsRepeats() bool {
	var mentionsView, hasWhere bool
	tokens := tokenize(s.text)
	for i := range tokens {
		word := tokens.at(i)
		mentionsView = mentionsView || word == currentOutcomesView.name || word == ident(currentOutcomesView.name)
		hasWhere = hasWhere || word == "where"
		if hasWhere && slices.Contains([]string{"model_version", "captured_at", "_captured_at"}, word) {
			return false
		}
	}
	return mentionsView
}

// findRepeats brings the table _repeats up to date.
func (s *store) findRepeats(ctx context.Context) error {
	return s.transact(ctx, func(conn *sql.Conn) error {
		for _, l := range lists.SortedValues(s.spaces) {
			if err := l.findRepeats(ctx, conn); err != nil {
				return fmt.Errorf("space %q: %w", l.space, err)
			}
		}
		return nil
	})
}

// findRepeats searches the versions and times of capture that have new rows. A listed row stays listed, which is
// harmless if its example has no further row any more.
func (l *layout) findRepeats(ctx context.Context, conn *sql.Conn) error {
	var searched, last uint64
	if err := conn.QueryRowContext(ctx, queries.Text("repeats_searched", l.space)).Scan(&searched); err != nil {
		return err
	}
	if err := conn.QueryRowContext(ctx, queries.Text("last_result", l.schema)).Scan(&last); err != nil || last <= searched {
		return err
	}

	condition := "true"
	if searched > 0 {
		var added struct {
			Versions    duckdb.Composite[[]string]
			First, Last int64
			HasUndated  bool
		}
		newRows := queries.Text("results_where", l.schema, fmt.Sprintf("_reference > %d::UBIGINT", searched))
		if err := sqlfile.ScanRow(ctx, conn, &added, queries.Text("new_results", newRows)); err != nil {
			return err
		}
		condition = "model_version IN (" + literals(added.Versions.Get()) + ")"
		if !added.HasUndated {
			condition += " AND " + queries.Text("captured_between", added.First, added.Last)
		}
	}

	candidates := queries.Text("results_where", l.schema, condition)
	return execAll(ctx, conn, []string{
		queries.Text("insert_repeats", l.space, candidates, l.builtinName("object"), l.builtinName("job")),
		"DELETE FROM _repeats_searched WHERE space = " + literal(l.space),
		"INSERT INTO _repeats_searched VALUES " + valuesRow(l.space, last),
	})
}
