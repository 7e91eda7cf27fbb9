//go:build duckdb_arrow && cgo

package analytics

import "hone/internal/lists"

// currentOutcomesView is in the schema of each space, and has the columns of outcomes.
var currentOutcomesView = sqlTable{
	name: "current_outcomes",
	view: true,
	comment: "The newest result of each example, from outcomes and corrections, whether or not its version is sealed. " +
		"A corrected result of a sealed version keeps its first posted_at.",
}

// currentQuery returns the query of current_outcomes. The condition must select all rows of an example, or none.
func (l *layout) currentQuery(condition string) string {
	levels := lists.Map(l.columns, func(c column) string { return ident(c.levelColumn()) })
	return queries.Text("current_outcomes",
		l.schema, condition, sqlList(levels), l.builtinName("object"), l.builtinName("first_posted_at"))
}
