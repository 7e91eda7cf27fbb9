package analytics

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/space"
)

// formatRevision is part of a file's format. Increment it when the same tables must be filled differently. Changes to
// the statements that create tables and views change the format automatically.
const formatRevision = 11

// format is a fingerprint of the tables and views; a file with another format is rebuilt. It excludes SQL comments,
// because store.writeComments updates those in place. It is computed on first use, so that commands and query processes
// do not pay for it at startup.
var format = sync.OnceValue(func() int32 { return fingerprint(formatRevision) })

// fingerprint hashes every statement that creates a table or a view. Statements that depend on a space are generated
// for a dummy layout with one factor.
func fingerprint(formatRevision int) int32 {
	h := crc32.NewIEEE()
	l := &layout{
		space:   "space",
		schema:  "space",
		current: &loop.Space{Factors: []loop.Factor{{Name: "factor"}}},
		columns: []column{{name: "factor", sqlName: "factor"}},
	}
	fmt.Fprintln(h, formatRevision, viewTable.createSQL(), sharedViewsDDL(), l.viewsDDL())
	fmt.Fprintln(h, queries.Text("create_asset_licences"), l.insertEpochMeansSQL("", 0))
	for i := range sharedTables {
		fmt.Fprintln(h, sharedTables[i].createSQL())
	}

	for _, kind := range partKinds {
		fmt.Fprintln(h, l.createSQL(kind, string(kind)))
		for _, c := range partTables[kind].columns {
			fmt.Fprintln(h, c.selectExpr, c.partColumn, c.optional, c.renamable)
		}
	}
	return int32(h.Sum32())
}

// reservedSchemas are the names of DuckDB's built-in schemas and catalogs.
var reservedSchemas = []string{"main", "temp", "system", "information_schema", "pg_catalog"}

// schemaName returns the schema name for a new space: the space's name, with a numeric suffix if that is taken. SQL
// names are case-insensitive, so Shapes collides with shapes.
func schemaName(space string, taken map[string]*layout) string {
	isTaken := func(name string) bool {
		for _, l := range taken {
			if strings.EqualFold(l.schema, name) {
				return true
			}
		}
		return slices.Contains(reservedSchemas, strings.ToLower(name))
	}

	return sqlfile.FreeName(space, isTaken)
}

// The columns with the sequence and time of the change that added a row. Only merged parts store them; other parts take
// them from their change.
const (
	sequenceColumn = loop.SequenceColumn
	atColumn       = loop.AtColumn
)

// tableColumns returns the columns of the table for one kind of part, by their names in this space: first the space's
// own columns, then the built-in ones.
func (l *layout) tableColumns(kind loop.PartKind) []sqlColumn {
	var columns []sqlColumn
	for i := range l.columns {
		c := &l.columns[i]
		levels := c.enumType()

		// A numeric factor has two columns, for its value and its bin. Any other factor has one for its level, and
		// keeps a column of values if it used to be numeric.
		if c.numeric {
			columns = append(columns,
				doubleColumn(c.valueColumn(), "The factor "+c.name+": its value, NULL where it is not known."),
				sqlColumn{
					name:    c.levelColumn(),
					sqlType: levels,
					comment: "The bin that the value of " + c.name +
						" lies in; absent where the scenario has no such factor, NULL where it is not known.",
				})
			continue
		}

		columns = append(columns, sqlColumn{
			name:    c.levelColumn(),
			sqlType: levels,
			comment: "The factor " + c.name +
				": its level; absent where the scenario has no such factor, NULL where it is not known.",
		})
		if c.hasValues {
			columns = append(columns,
				doubleColumn(c.valueColumn(), "The values that "+c.name+" had while it was a number."))
		}
	}

	for _, d := range l.derived {
		columns = append(columns, sqlColumn{
			name:    d.base,
			sqlType: d.definition(),
			comment: "The derived label " + d.name +
				", by the rules of the space's newest version; NULL where it is not known.",
		})
	}

	if kind.HasResults() {
		for _, m := range l.metrics {
			columns = append(columns, doubleColumn(m.sqlName, "The metric "+m.name+"; NULL where it was not posted."))
		}
	}

	for _, c := range partTables[kind].columns {
		c.name = l.builtinName(c.name)
		columns = append(columns, c)
	}
	return append(columns, internalColumns...)
}

// builtinName returns the name of a built-in column in this space.
// It differs from the usual name if the space uses that for a column of its own.
func (l *layout) builtinName(column string) string {
	return cmp.Or(l.builtinNames[column], column)
}

// createSQL returns the CREATE TABLE statement for one kind of part.
func (l *layout) createSQL(kind loop.PartKind, table string) string {
	t := sqlTable{name: l.table(table), columns: l.tableColumns(kind)}
	return t.createSQL()
}

// viewsDDL returns the statements that create the views and the macro of a space.
func (l *layout) viewsDDL() []string {
	return []string{
		l.examinedDDL(),
		queries.Text("create_judged", l.schema),
		createView(l.table("lineage"), l.lineageQuery(l.table("samples"))),
		queries.Text("create_lineage_of", l.schema, l.lineageQuery("_found")),
		queries.Text("create_sample_assets", l.schema),
		createView(l.table("observed"), l.unionOverFactors(l.observedQuery)),
		l.observationsDDL(),
		queries.Text("create_periods", l.schema),
		queries.Text("create_things", l.schema),
		l.usesDDL(),
		queries.Text("create_drift", l.schema, l.space, space.AbsentName),
		l.gapsDDL(),
		l.classMetricsDDL(),
		l.epochsDDL(),
		createView(l.table(currentOutcomesView.name), l.currentViewQuery()),
	}
}

// sharedViewsDDL returns the statements that create the views that belong to no space.
func sharedViewsDDL() []string {
	return []string{
		createView(campaignTrialsView, campaignModels("main.learned_from", "main.evaluated_on")),
		createView(campaignModelsView.name, "FROM main."+campaignTrialsView+" WHERE age IS NOT NULL"),
		queries.Text("create_assets"),
		queries.Text("create_in_slice"),
	}
}

func createView(name, query string) string {
	return "CREATE VIEW " + name + " AS " + query
}

func enum(levels []string) string { return "ENUM(" + literals(levels) + ")" }

func literals(texts []string) string {
	return sqlList(lists.Map(texts, literal))
}

// migrateSQL returns the statement that copies a table's rows into a table of the next layout. New columns are NULL.
func (l *layout) migrateSQL(kind loop.PartKind, next *layout, table string) string {
	var m columnMapping
	for i := range next.columns {
		c := &next.columns[i]

		// Find the factor's old column, under its current name or a former one.
		old := l.column(c.name)
		if stored := l.storageColumn(c.name); stored != nil && slices.Contains(c.formerNames, stored.name) {
			old = stored // the factor returns to an earlier name, whose own column lacks the rows since the rename
		}
		for _, was := range c.formerNames {
			if old == nil {
				old = l.column(was)
			}
		}

		if old == nil {
			continue
		}
		m.add(c.levelColumn(), ident(old.levelColumn())+"::VARCHAR")
		if c.hasValues && old.hasValues {
			m.add(c.valueColumn(), ident(old.valueColumn()))
		}
	}

	if kind.HasResults() {
		for _, n := range next.metrics {
			if old := l.metric(n.name); old != nil {
				m.add(n.sqlName, ident(old.sqlName))
			}
		}
	}

	for _, c := range partTables[kind].columns {
		m.add(next.builtinName(c.name), ident(l.builtinName(c.name)))
	}
	for _, c := range internalColumns {
		m.add(c.name, c.name)
	}
	return m.insertSQL(next.table(table), l.table(string(kind)))
}

// columnMapping pairs the target columns of an INSERT with their source expressions.
type columnMapping struct{ into, from []string }

func (m *columnMapping) add(column, expression string) {
	m.into = append(m.into, ident(column))
	m.from = append(m.from, expression)
}

// selectList returns the expressions, each under the name of its column.
func (m *columnMapping) selectList() string {
	return sqlList(lists.Tabulate(len(m.into), func(i int) string { return m.from[i] + " AS " + m.into[i] }))
}

// insertSQL returns the statement that inserts the rows of source, a table or an aliased subquery, into table.
func (m *columnMapping) insertSQL(table, source string) string {
	return queries.Text("insert_mapped", table, sqlList(m.into), sqlList(m.from), source)
}

// table is the qualified name of a table of the space.
func (l *layout) table(name string) string { return ident(l.schema) + "." + ident(name) }

// ident quotes an identifier, literal a string.
func ident(name string) string   { return sqlfile.Identifier(name) }
func literal(text string) string { return sqlfile.Literal(text) }

// valuesRow returns one row of a VALUES clause.
func valuesRow(values ...any) string {
	return "(" + sqlList(lists.Map(values, sqlfile.Literal)) + ")"
}

// sqlList separates items with commas.
func sqlList(items []string) string { return humanize.List(items) }
