//go:build duckdb_arrow && cgo

package analytics

import (
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// lineageColumns returns the columns of the view lineage. Each source refers to the sample s, the round r, its
// component c, or an outcome o of the evidence.
func (l *layout) lineageColumns() []sqlColumn {
	var columns []sqlColumn
	addColumns := func(alias string, from []sqlColumn, names ...string) {
		for _, name := range names {
			c := from[slices.IndexFunc(from, func(c sqlColumn) bool { return c.name == name })]
			c.source = alias + "." + ident(name)
			columns = append(columns, c)
		}
	}

	sharedColumns := func(name string) []sqlColumn {
		return sharedTables[slices.IndexFunc(sharedTables, func(t sqlTable) bool { return t.name == name })].columns
	}
	addColumns("s", samplesTable.columns, "digest", "campaign", "round",
		"split", "component", "index", "attempt", "committed_at")
	addColumns("r", sharedColumns("rounds"), "space_version", "policy", "policy_version",
		"strategy", "settings", "evidence", "evidence_key", "evidence_sequence", "decided_at")
	settings := &columns[slices.IndexFunc(columns, func(c sqlColumn) bool { return c.name == "settings" })]
	settings.source = l.sampleSettingsSQL()
	settings.comment = "The sample's generator settings: settings['fidelity']."
	addColumns("c", sharedColumns("components"), "slice", "share", "sentence")

	for _, c := range outcomesTable.columns {
		// The first two would be mistaken for the sample's own columns.
		if c.name == "sample" || c.name == "importance_weight" || strings.HasPrefix(c.name, "_") {
			continue
		}
		c.source = "o." + ident(l.builtinName(c.name))
		columns = append(columns, c)
		if c.name == "model_version" {
			addColumns("o", sharedColumns("evidence_models"), "age")
		}
	}
	return columns
}

// lineageDDL returns the statement that creates the view lineage (I10).
func (l *layout) lineageDDL() string {
	return "CREATE VIEW " + l.table("lineage") + " AS " + l.lineageFrom(l.table("samples"))
}

// lineageMacroDDL returns the statement that creates the macro lineage_of(digest), which yields one sample's rows of
// lineage. If the digest comes from a subquery, DuckDB filters the view only after joining all samples with all
// outcomes. The macro finds the sample first, by its digest prefix.
func (l *layout) lineageMacroDDL() string {
	return "CREATE MACRO " + l.table("lineage_of") +
		"(_wanted) AS TABLE WITH _one AS MATERIALIZED (SELECT _wanted::VARCHAR AS digest), " +
		"_found AS MATERIALIZED (SELECT s.* FROM " + l.table("samples") +
		" s JOIN _one ON s._digest = TRY_CAST('0x' || _one.digest[8:23] AS UBIGINT) AND s.digest = _one.digest) " +
		l.lineageFrom("_found")
}

// lineageFrom selects the columns of lineage for some samples. It joins each sample (s) with its round (r), its
// component (c) and the outcomes (o) that caused it. Those are the outcomes that were in the round's evidence, and that
// lie in the component's slice. An outcome was in the evidence if it existed at the decision and matches an evaluation
// set (w.e), task (w.t) and metric (w.m) that the round wanted of its model version.
func (l *layout) lineageFrom(samples string) string {
	var inSlice strings.Builder
	for _, c := range l.columns {
		fmt.Fprintf(&inSlice, "\n\tAND (c.levels[%s] IS NULL OR list_contains(c.levels[%s], o.%s::VARCHAR))",
			literal(c.name), literal(c.name), ident(c.levelColumn()))
	}

	scored := "w.m = '' OR w.m = " + literal(loop.MetricLoss) + " AND o.loss IS NOT NULL"
	for _, m := range l.metrics {
		scored += " OR w.m = " + literal(m.name) + " AND o." + ident(m.base) + " IS NOT NULL"
	}

	columns := l.lineageColumns()
	selectList := lists.Map(columns, func(c sqlColumn) string { return c.source + " AS " + ident(c.name) })
	return fmt.Sprintf(`SELECT %s
FROM %s s
JOIN main.rounds r ON r.campaign = s.campaign AND r.round = s.round AND r.space = %s
JOIN main.components c ON c.campaign = s.campaign AND c.round = s.round AND c.split = s.split AND c.component = s.component
LEFT JOIN (
	SELECT m.campaign AS _campaign, m.round AS _round, m.age, o.*
	FROM (
		SELECT campaign, round, model_line, model_version, min(age) AS age, list({e: eval_set, t: task, m: metric}) AS wanted
		FROM main.evidence_models GROUP BY ALL
	) m
	JOIN %s o ON o.model_line = m.model_line AND o.model_version = m.model_version
	WHERE o._source IN %s AND len(list_filter(m.wanted, lambda w:
		(w.e = '' OR %s) AND (w.t = '' OR o._task = w.t) AND (%s))) > 0
) o ON o._campaign = r.campaign AND o._round = r.round AND o._sequence <= r.evidence_sequence%s`,
		sqlList(selectList), samples, literal(l.space), l.table("outcomes"), countedSources,
		api.OnEvalSet("o.eval_set", "w.e"), scored, inSlice.String())
}
