package analytics

import (
	"regexp"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/aggregate"
	"hone/loop/evidence"
)

// This file builds the view lineage, which explains why each sample was made. The view joins a sample with the round
// that requested it, with its component (the slice of the round's mixture), and with the outcomes in that slice that
// the round's evidence counted. The query is in lineage.sql.

// lineageColumns returns the columns of the view lineage. Each source refers to a table of the query
// lineage.
func (l *layout) lineageColumns() []sqlColumn {
	var columns []sqlColumn
	// addColumns adds the named columns of a table, which has the given alias in the query.
	addColumns := func(alias string, from []sqlColumn, names ...string) {
		for _, name := range names {
			c := *lists.Find(from, func(c *sqlColumn) bool { return c.name == name })
			c.selectExpr = alias + "." + ident(name)
			columns = append(columns, c)
		}
	}

	sharedColumns := func(name string) []sqlColumn {
		return lists.Find(sharedTables, func(t *sqlTable) bool { return t.name == name }).columns
	}

	addColumns("samples", samplesTable.columns,
		"digest", "campaign", "round", "split", "component", "index", "attempt", "committed_at")
	addColumns("rounds", sharedColumns("rounds"), "space_version", "policy")
	addColumns("components", sharedColumns("components"), "policy_version", "strategy")
	addColumns("rounds", sharedColumns("rounds"),
		"settings", "evidence", "evidence_key", "evidence_sequence", "decided_at")

	// A sample's settings are those of its round, overridden by the rules for its split and slice.
	settings := lists.Find(columns, func(c *sqlColumn) bool { return c.name == "settings" })
	settings.selectExpr = queries.Text("sample_settings", l.inSliceSQL("_rule", "samples"))
	settings.comment = "The sample's generator settings: settings['fidelity']."

	addColumns("components", sharedColumns("components"), "slice", "share", "sentence")

	for _, c := range outcomesTable.columns {
		// Skip internal columns, and two that would be mistaken for the sample's own.
		if c.name == "sample" || c.name == "importance_weight" || strings.HasPrefix(c.name, "_") {
			continue
		}
		c.selectExpr = "outcomes." + ident(l.builtinName(c.name))
		columns = append(columns, c)
		if c.name == "model_version" {
			addColumns("outcomes", sharedColumns("evidence_models"), "age")
		}
	}
	return columns
}

// lineageQuery selects the columns of lineage for a table of samples (I10).
func (l *layout) lineageQuery(samples string) string {
	columns := lists.Map(l.lineageColumns(), func(c sqlColumn) string { return c.selectExpr + " AS " + ident(c.name) })
	onWantedSet := api.OnEvalSet("outcomes.eval_set", "_entry.eval_set")

	// An outcome counts only if it has a value of the metric that the round's evidence used, if any.
	hasWantedMetric := "_entry.metric = ''"
	hasWantedMetric += " OR _entry.metric = " + literal(loop.MetricLoss) + " AND outcomes.loss IS NOT NULL"
	for _, m := range l.metrics {
		hasWantedMetric += " OR _entry.metric = " + literal(m.name) + " AND outcomes." + ident(m.sqlName) + " IS NOT NULL"
	}

	// An outcome may name its class without having a level of the class factor.
	weakClass := l.classSQL("weak_class")
	classRow := "^" + regexp.QuoteMeta(aggregate.ClassPrefix) + "(.*)"
	outcomeClass := l.classSQL(queries.Text("class_name", "outcomes.example", classRow, "outcomes.label"))

	return queries.Text("lineage", sqlList(columns), samples, l.space, l.schema,
		countedSources, onWantedSet, hasWantedMetric, l.inSliceSQL("components", "outcomes"), weakClass, outcomeClass)
}

// classSQL returns an expression that is equal for the names that [evidence.MatchClasses] takes for one class.
func (l *layout) classSQL(name string) string {
	var sharedKeys []string
	for _, factor := range l.current.Factors {
		isTaken := map[string]bool{}
		for _, level := range factor.Levels {
			key := evidence.ClassKey(level.Name)
			if isTaken[key] {
				sharedKeys = append(sharedKeys, key)
			}
			isTaken[key] = true
		}
	}

	key := queries.Text("class_key", name)
	if len(sharedKeys) == 0 {
		return key
	}
	return queries.Text("distinct_class", name, key, sharedKeys)
}

// inSliceSQL returns the conditions, each preceded by AND, under which a row of table lies in a slice. slice is the SQL
// name of a row whose field levels lists the allowed levels by factor.
func (l *layout) inSliceSQL(slice, table string) (conditions string) {
	for _, c := range l.columns {
		conditions += " AND " + queries.Text("allows_level", slice, c.name, table, c.levelColumn())
	}
	return conditions
}
